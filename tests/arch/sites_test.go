package arch

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// TestOneProposalSite: everything enters the log through one line, so that log
// order is stamp order.
func TestOneProposalSite(t *testing.T) {
	tr := repo(t)
	var sites []string
	for _, s := range tr.sources {
		if s.test || !under(s.pkg, "server/replica") {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			sel, ok := call.Fun.(*ast.SelectorExpr)
			if !ok || !isRaft(sel.X) && s.pkg != "server/replica/internal/consensus" { // that package wraps the library
				return true
			}
			switch sel.Sel.Name {
			case "Apply":
				sites = append(sites, s.path)
			case "ApplyLog":
				t.Errorf("%s: ApplyLog is a second way into the log", tr.line(n))
			case "Restore":
				t.Errorf("%s: raft's user restore would move the machine's clock under a running leader", tr.line(n))
			}
			return true
		})
	}
	if want := []string{"server/replica/internal/consensus/change.go", "server/replica/internal/leader/propose.go"}; !slices.Equal(sites, want) {
		t.Errorf("raft.Apply is called in %v, want the wrapper and its one caller, %v", sites, want)
	}
}

// isRaft returns true for a field or variable with the name raft. By this rule for names the proposal site can be counted.
func isRaft(x ast.Expr) bool {
	switch x := x.(type) {
	case *ast.Ident:
		return strings.EqualFold(x.Name, "raft")
	case *ast.SelectorExpr:
		return strings.EqualFold(x.Sel.Name, "raft")
	}
	return false
}

// enclosing names the function around a node.
func enclosing(f *ast.File, n ast.Node) string {
	for _, d := range f.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Pos() <= n.Pos() && n.End() <= fn.End() {
			return fn.Name.Name
		}
	}
	return ""
}

// TestNoAppendedAt: the time that raft notes in a log entry is a wall clock of
// whoever led then.
func TestNoAppendedAt(t *testing.T) {
	tr := repo(t)
	for _, s := range tr.sources {
		if s.test {
			continue
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if sel, ok := n.(*ast.SelectorExpr); ok && sel.Sel.Name == "AppendedAt" {
				t.Errorf("%s: AppendedAt must decide nothing", tr.line(n))
			}
			return true
		})
	}
}
