package recipes_test

import (
	"go/ast"
	"go/parser"
	gotoken "go/token"
	"go/types"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// These tests run the code of the previous release's manual with today's server and client packages.

// released returns the path of a file of the previous release.
func released(t *testing.T, file string) string {
	return filepath.Join(testenv.Source(t, process.PreviousRelease), file)
}

// TestReleasedPrograms runs each complete program of the README and of the clients' pages on three nodes and a proxy.
func TestReleasedPrograms(t *testing.T) {
	t.Parallel()
	c := process.Start(t, 3)
	proxy := c.StartProxy(c.Leader())
	ports := strings.NewReplacer("6379", port(proxy.Client), "6679", port(proxy.Client),
		"6681", port(proxy.Seats[0]), "6682", port(proxy.Seats[1]), "6683", port(proxy.Seats[2]))
	runCode := func(code, dir, file, interpreter string, args ...string) {
		run(t, proxy.Client, "", interpreter, append(args, testenv.WriteFile(t, dir, file, ports.Replace(code)))...)
	}
	for _, page := range []string{"README.md", packagesPage} {
		for _, code := range eachBlock(t, released(t, page), "python") {
			runCode(code, t.TempDir(), "lock.py", drivers.Python(t))
		}
		for _, code := range eachBlock(t, released(t, page), "js") {
			runCode(code, drivers.NodeDir(t), "lock.mjs", "node")
		}
	}
	for _, code := range eachBlock(t, released(t, javaPage), "java") {
		if strings.Contains(code, "@SpringBootApplication") {
			if !strings.Contains(readPage(t, javaPage), code[:len(code)-1]) {
				t.Errorf("TestJavaPage no longer runs the Spring application of the release")
			}
			continue
		}
		name := regexp.MustCompile(`public class (\w+)`).FindStringSubmatch(code)[1]
		runCode(code, t.TempDir(), name+".java", "java", drivers.JVM(drivers.Jars(t))...)
	}
	runCode(eachBlock(t, released(t, goPage), "go")[0], t.TempDir(), "main.go", "go", "run")
}

// TestReleasedRecipes runs the recipes with the checks of today's.
func TestReleasedRecipes(t *testing.T) {
	t.Parallel()
	addr, page := addressList(t), released(t, packagesPage)
	runGo(t, addr, program(t, released(t, goPage), "go", "main.go.txt", t.TempDir()))
	run(t, addressList(t), "", drivers.Python(t), program(t, page, "python", "check.py.txt", t.TempDir()))
	run(t, addressList(t), "", "node", program(t, page, "js", "check.mjs.txt", drivers.NodeDir(t)))
}

// TestReleasedGoCodeCompiles compiles the Go code that is no program: the fenced bank, the test with redfencetest, and a node's settings.
func TestReleasedGoCodeCompiles(t *testing.T) {
	t.Parallel()
	onGoPage := eachBlock(t, released(t, goPage), "go")
	for _, code := range []string{
		strings.Replace(blocks(t, released(t, "docs/fencing.md"), "go"), `_ "github.com/lib/pq"`, "", 1), // our module has no SQL driver
		"package page\n" + onGoPage[len(onGoPage)-1],
		testenv.ReadFile(t, "testdata/embed.go.txt"),
	} {
		if out, err := exec.Command("go", "build", testenv.WriteFile(t, t.TempDir(), "page.go", code)).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s\n%s", err, out, code)
		}
	}
}

// TestReleasedGoNamesStay checks the packages for users, whose reference the manual leaves to go doc.
func TestReleasedGoNamesStay(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{"client", "client/fence", "server/redfencetest", "server/node"} {
		today := exportedNames(t, filepath.Join(testenv.Root(t), dir))
		for name := range exportedNames(t, released(t, dir)) {
			if !today[name] {
				t.Errorf("%s lacks %s", dir, name)
			}
		}
	}
}

// exportedNames returns the names that the package in dir exports, with methods and fields as Type.Name.
func exportedNames(t *testing.T, dir string) map[string]bool {
	names := map[string]bool{}
	files, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	for _, file := range files {
		tree, err := parser.ParseFile(gotoken.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(file, "_test.go") || !ast.FileExports(tree) {
			continue
		}
		for _, decl := range tree.Decls {
			addNames(names, decl)
		}
	}
	if len(names) == 0 {
		t.Fatalf("%s exports nothing", dir)
	}
	return names
}

func addNames(names map[string]bool, decl ast.Decl) {
	owner := ""
	ast.Inspect(decl, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			if node.Recv != nil {
				owner = strings.TrimPrefix(types.ExprString(node.Recv.List[0].Type), "*") + "."
			}
			if owner == "" || ast.IsExported(owner) {
				names[owner+node.Name.Name] = true
			}
			return false
		case *ast.ValueSpec:
			for _, name := range node.Names {
				names[name.Name] = true
			}
			return false
		case *ast.TypeSpec:
			owner = node.Name.Name + "."
			names[node.Name.Name] = true
		case *ast.Field:
			for _, name := range node.Names {
				names[owner+name.Name] = true
			}
			return false
		}
		return true
	})
}
