package arch

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// clockSites has each place in the server that clockUse finds, as "package function: use".
var clockSites = []string{
	// The path of lease time, from the kernel to an entry.
	"server/replica/internal/leaseclock Steady: unix.SYS_CLOCK_GETTIME",
	"server/replica/internal/leaseclock Steady: time.Since", // on old kernels
	"server/replica/internal/leaseclock Steady: time.Since", // on other systems
	"server/replica setDefaults: c.Mono = leaseclock.Steady",
	"server/replica Start: leaseclock.New(cfg.Mono)",
	"server/replica/internal/leader start: t.l.Clock.Set(applied.Now)",
	"server/replica/internal/leader Now: fsm.At{Now: t.l.Clock.Now()}",
	"server/replica/internal/leader stamp: fsm.Stamp{Now: at.Now}",
	// These decide no lease.
	"server/replica/internal/leaseclock : time.Now", // processStart
	"server/replica/internal/leaseclock Check: time.Since",
	"server/replica/internal/leaseclock Wall: time.Now",
	"server/replica/internal/leaseclock Wall: time.Now().UnixMicro",
	"server/replica/internal/producer newNonce: time.Now().UnixNano",
}

// TestOneLeaseClock checks that lease time has one source, and one path to entries and reads (promise 2).
func TestOneLeaseClock(t *testing.T) {
	tr, missing := repo(t), slices.Clone(clockSites)
	for _, s := range tr.productFiles(t, "server") {
		ast.Inspect(s.ast, func(n ast.Node) bool {
			if use := clockUse(s.pkg, n); use != "" {
				site := s.pkg + " " + enclosing(s.ast, n) + ": " + use
				if i := slices.Index(missing, site); i >= 0 {
					missing = slices.Delete(missing, i, i+1)
				} else {
					t.Errorf("%s: a second source of time may reach a lease: %q is not in clockSites", tr.line(n), site)
				}
			}
			return true
		})
	}
	for _, site := range missing {
		t.Errorf("clockSites has %q, which is gone", site)
	}
}

var (
	kernelClock = regexp.MustCompile(`\.(SYS_CLOCK_GETTIME|ClockGettime|Gettimeofday)$`)
	wallClock   = regexp.MustCompile(`^time\.Now\(\).*\.Unix\w*$`)
	goClock     = regexp.MustCompile(`^(time\.(Now|Since|Until)|uptime\.\w+)$`)
	clockSetter = regexp.MustCompile(`^leaseclock\.New$|\.[cC]lock\.Set$`)
	clockField  = regexp.MustCompile(`\.(Now|Mono)$`)
)

// clockUse describes a node that reads a clock directly, or sets the lease clock or a lease time. It returns "" for other nodes, such as
// the timeouts outside package leaseclock.
func clockUse(pkg string, n ast.Node) string {
	text := types.ExprString
	switch n := n.(type) {
	case *ast.SelectorExpr:
		if s := text(n); kernelClock.MatchString(s) || under(pkg, "server/replica") && wallClock.MatchString(s) ||
			strings.HasSuffix(pkg, "/leaseclock") && goClock.MatchString(s) {
			return s
		}
	case *ast.CallExpr:
		if clockSetter.MatchString(text(n.Fun)) {
			return text(n)
		}
	case *ast.AssignStmt:
		for i, left := range n.Lhs {
			if clockField.MatchString(text(left)) {
				return text(left) + " " + n.Tok.String() + " " + text(n.Rhs[min(i, len(n.Rhs)-1)])
			}
		}
	case *ast.CompositeLit:
		if n.Type == nil || !slices.Contains([]string{"fsm.At", "fsm.Stamp", "replica.Config"}, text(n.Type)) {
			break
		}
		for _, e := range n.Elts {
			if field, ok := e.(*ast.KeyValueExpr); ok && clockField.MatchString("."+text(field.Key)) {
				return text(n.Type) + "{" + text(field.Key) + ": " + text(field.Value) + "}"
			}
		}
	}
	return ""
}
