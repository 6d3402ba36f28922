package api_test

import (
	"go/constant"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"

	"golang.org/x/exp/apidiff"
)

// change is an incompatible change: "fsm.Batch.Origin", "removed".
type change struct{ name, what string }

// breaks returns the changes from old to current that break a program. These are apidiff's incompatible changes, except for raised
// format versions and limits, and for types that moved to another package and left an alias.
func breaks(old, current api) (found []change) {
	for _, path := range old.importable() {
		short := strings.TrimPrefix(path, module+"/")
		was, is := old.packages[path], current.packages[path]
		if is == nil {
			found = append(found, change{short, "package removed"})
			continue
		}
		for _, c := range append(apidiff.Changes(was, is).Changes, changesOfMoved(was, is)...) {
			name, what, _ := strings.Cut(c.Message, ": ")
			if !c.Compatible && !current.raised(was, is, name, what) && !current.sameType(is, what) {
				found = append(found, change{short + "." + name, what})
			}
		}
	}
	return found
}

// raised reports whether a change only raises a format version or a limit. Limits are the constants of a limits.go, and their former
// names in a deprecated.go. To raise a minimum or a default is a break.
func (a api) raised(was, is *types.Package, name, what string) bool {
	before, _ := was.Scope().Lookup(name).(*types.Const)
	after, _ := is.Scope().Lookup(name).(*types.Const)
	if !strings.HasPrefix(what, "value changed") || before.Val().Kind() != constant.Int {
		return false
	}
	file := filepath.Base(a.fset.Position(after.Pos()).Filename)
	limit := (file == "limits.go" || file == "deprecated.go") && !notALimit.MatchString(name) && isPlainNumber(after.Type())
	version := strings.HasSuffix(name, "Version") || name == "Latest" && strings.HasSuffix(after.Type().String(), ".Version")
	return (limit || version) && constant.Compare(after.Val(), token.GTR, before.Val())
}

// isPlainNumber tells the type of a limit from that of an enumeration.
func isPlainNumber(t types.Type) bool {
	_, basic := t.(*types.Basic)
	return basic || t.String() == "time.Duration"
}

var (
	notALimit  = regexp.MustCompile(`(Min|Default)([A-Z]|$)`)
	typeChange = regexp.MustCompile(`^changed from (.*) to (.*)$`)
	typeName   = regexp.MustCompile(`(?:(\w[\w./-]*)\.)?\b([A-Z]\w*)`)
)

// sameType reports whether a change of type in pkg is none once the aliases of this API are resolved.
func (a api) sameType(pkg *types.Package, what string) bool {
	resolve := func(name string) string {
		parts, in := typeName.FindStringSubmatch(name), pkg
		if parts[1] != "" {
			in = a.packages[parts[1]]
		}
		if in != nil {
			if found, ok := in.Scope().Lookup(parts[2]).(*types.TypeName); ok && found.IsAlias() {
				return types.Unalias(found.Type()).String()
			} else if ok {
				return found.Type().String()
			}
		}
		return name
	}
	sides := typeChange.FindStringSubmatch(what)
	return sides != nil && typeName.ReplaceAllStringFunc(sides[1], resolve) == typeName.ReplaceAllStringFunc(sides[2], resolve)
}

// changesOfMoved compares what apidiff doesn't look into once a type is defined in another package: the type's fields and methods, and
// the values of its constants.
func changesOfMoved(was, is *types.Package) (changes []apidiff.Change) {
	moved := func(named *types.Named, home *types.Package) bool { return named.Obj().Pkg() != home }
	for _, name := range was.Scope().Names() {
		before, after := definition(was, name), definition(is, name)
		switch {
		case before != nil && after != nil && (moved(before, was) || moved(after, is)):
			changes = append(changes, apidiff.Changes(alone(was, name, before), alone(is, name, after)).Changes...)
		case before != nil && after == nil && is.Scope().Lookup(name) != nil:
			changes = append(changes, apidiff.Change{Message: name + ": no longer a defined type"})
		}
		old, _ := was.Scope().Lookup(name).(*types.Const)
		now, _ := is.Scope().Lookup(name).(*types.Const)
		if old != nil && now != nil && old.Exported() && types.Unalias(old.Type()).String() != types.Unalias(now.Type()).String() &&
			old.Val().ExactString() != now.Val().ExactString() {
			changes = append(changes, apidiff.Change{Message: name + ": value changed with its type"})
		}
	}
	return changes
}

// definition returns the defined type behind an exported type name, or nil.
func definition(pkg *types.Package, name string) *types.Named {
	found, ok := pkg.Scope().Lookup(name).(*types.TypeName)
	if !ok || !found.Exported() {
		return nil
	}
	named, _ := types.Unalias(found.Type()).(*types.Named)
	return named
}

// alone returns a package like pkg whose only declaration is a copy of a type, under the given name.
func alone(pkg *types.Package, name string, original *types.Named) *types.Package {
	home := types.NewPackage(pkg.Path(), pkg.Name())
	named := types.NewNamed(types.NewTypeName(token.NoPos, home, name, nil), original.Underlying(), nil)
	for method := range original.Methods() {
		var receiver types.Type = named
		sig := method.Signature()
		if _, pointer := sig.Recv().Type().(*types.Pointer); pointer {
			receiver = types.NewPointer(named)
		}
		sig = types.NewSignatureType(types.NewParam(token.NoPos, home, "", receiver), nil, nil, sig.Params(), sig.Results(), sig.Variadic())
		named.AddMethod(types.NewFunc(token.NoPos, home, method.Name(), sig))
	}
	home.Scope().Insert(named.Obj())
	return home
}
