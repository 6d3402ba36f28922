package fence_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	// The page's Go code imports it, so go.mod must keep it.
	_ "github.com/go-redsync/redsync/v4/redis/goredis/v9"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

// The steps after which a deposit can pause.
const (
	afterAcquire = "acquire"
	afterToken   = "token"
	afterRead    = "read"
)

// edits are replacements in the page's code, by language: a regular expression and its replacement.
type edits map[string][][2]string

// instrumented calls step before the comment of each step, and lets the worker set the lease.
var instrumented = edits{
	"python":         stepCalls("#", `step("%s")`),
	"js":             append(stepCalls("//", `await step("%s");`), [2]string{`const lease`, `let lease`}),
	"python package": stepCalls("#", `step("%s")`),
	"js package":     append(stepCalls("//", `await step("%s");`), [2]string{`const lease`, `let lease`}),
	"java":           append(stepCalls("//", `Worker.step("%s");`), [2]string{`final Duration`, `Duration`}),
	"go": append(stepCalls("//", `step("%s")`), [2]string{`const lease`, `var lease`},
		[2]string{`"127\.0\.0\.1:6379"`, `os.Getenv("PROXY")`}, [2]string{`import \(`, `import ("os"`}),
}

func stepCalls(comment, call string) (out [][2]string) {
	for step, next := range map[string]string{afterAcquire: "Get your own token", afterToken: "Read, and raise", afterRead: "Write, unless"} {
		out = append(out, [2]string{`(?m)^([ \t]*)` + comment + " " + next, "${1}" + fmt.Sprintf(call, step) + "\n$0"})
	}
	return out
}

// ownPackage matches the code that uses client/python or client/node.
var ownPackage = regexp.MustCompile(`from "?redfence`)

// pageCode returns the block of docs/fencing.md in a language. "python package" and "js package" name the blocks
// that use our packages. Each edit must match.
func pageCode(t *testing.T, language string, changes ...edits) string {
	t.Helper()
	tag, own := strings.CutSuffix(language, " package")
	page := testenv.ReadFile(t, "../../docs/fencing.md")
	found := regexp.MustCompile("(?ms)^```"+tag+"\n(.*?)^```$").FindAllStringSubmatch(page, -1)
	found = slices.DeleteFunc(found, func(m []string) bool { return ownPackage.MatchString(m[1]) != own })
	if len(found) != 1 {
		t.Fatalf("docs/fencing.md has %d blocks of %s, want 1", len(found), language)
	}
	code := found[0][1]
	for _, change := range changes {
		for _, edit := range change[language] {
			pattern := regexp.MustCompile(edit[0])
			if !pattern.MatchString(code) {
				t.Fatalf("the %s code of docs/fencing.md doesn't match %s", language, pattern)
			}
			code = pattern.ReplaceAllString(code, edit[1])
		}
	}
	return code
}

// buildGoWorker builds one program with a package for each recipe, since linking is slow.
// Its arguments are the recipe's name and the library.
func buildGoWorker(t *testing.T, recipes []recipe) string {
	t.Helper()
	dir, files := t.TempDir(), map[string]string{}
	var imports, calls string
	for _, r := range recipes {
		code := pageCode(t, "go", r.edits, instrumented) + testenv.ReadFile(t, "testdata/worker.go.txt")
		files["testdata/worker/"+r.name+"/bank.go"] = testenv.WriteFile(t, dir, r.name+".go", code)
		imports += fmt.Sprintf("import %s \"github.com/redfence/redfence/tests/fence/testdata/worker/%[1]s\"\n", r.name)
		calls += fmt.Sprintf("case %q: %[1]s.Work(os.Args[2])\n", r.name)
	}
	files["testdata/worker/main.go"] = testenv.WriteFile(t, dir, "main.go",
		"package main\nimport \"os\"\n"+imports+"func main() { switch os.Args[1] {\n"+calls+"} }\n")
	overlay, err := json.Marshal(map[string]any{"Replace": files})
	if err != nil {
		t.Fatal(err)
	}
	bin := filepath.Join(dir, "worker")
	build := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", bin,
		"-overlay", testenv.WriteFile(t, dir, "overlay.json", string(overlay)), "./testdata/worker")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the Go code of docs/fencing.md: %v\n%s", err, out)
	}
	return bin
}

// buildJavaWorker compiles the page's code, and returns the arguments of java for it.
func buildJavaWorker(t *testing.T, code string) []string {
	t.Helper()
	dir := t.TempDir()
	build := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-Xlint:all", "-Werror", "-cp", drivers.Jars(t), "-d", dir,
		testenv.WriteFile(t, dir, "Bank.java", code), "testdata/Worker.java")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("the Java code of docs/fencing.md: %v\n%s", err, out)
	}
	return drivers.JVM(dir+":"+drivers.Jars(t), "Worker")
}

// postgresEnv returns this process's environment with the variables that name d.
func postgresEnv(d database) []string {
	env, settings := os.Environ(), map[string]string{}
	for _, setting := range strings.Fields(d.source) {
		key, value, _ := strings.Cut(setting, "=")
		env = append(env, "PG"+strings.ToUpper(strings.Replace(key, "dbname", "database", 1))+"="+value)
		settings[key] = value
	}
	return append(env, os.Expand("JDBC_URL=jdbc:postgresql://$host:$port/$dbname?user=$user", func(key string) string { return settings[key] }))
}

// startWorkers starts the recipe's code for each library, with the addresses of proxy and d.
func startWorkers(t *testing.T, r recipe, goWorker string, proxy *process.Node, d database) []*worker {
	t.Helper()
	env := append(postgresEnv(d), "PROXY="+proxy.Client)
	_, port, _ := net.SplitHostPort(proxy.Client)
	addresses := strings.NewReplacer("6379", port)
	script := func(language, name string) string {
		code := addresses.Replace(pageCode(t, language, r.edits, instrumented))
		return testenv.WriteFile(t, drivers.NodeDir(t), name, code+testenv.ReadFile(t, "testdata/"+name))
	}
	return []*worker{
		startWorker(t, "redsync", env, goWorker, r.name, "redsync"),
		startWorker(t, "redis-py", env, drivers.Python(t), script("python", "worker.py")),
		startWorker(t, "node-redlock", env, "node", script("js", "worker.mjs")),
		startWorker(t, goClient, env, goWorker, r.name, "client"),
		startWorker(t, pythonClient, env, drivers.Python(t), script("python package", "worker.py")),
		startWorker(t, nodeClient, env, "node", script("js package", "worker.mjs")),
		startWorker(t, javaClient, env, "java", buildJavaWorker(t, addresses.Replace(pageCode(t, "java", r.edits, instrumented)))...),
	}
}

// TestAsyncRow runs the asynchronous fences of Python and Node on PostgreSQL, through a rollback.
func TestAsyncRow(t *testing.T) {
	t.Parallel()
	for _, cmd := range []*exec.Cmd{
		exec.Command(drivers.Python(t), "-B", "../../client/python/tests/on_postgres.py"),
		exec.Command("node", testenv.WriteFile(t, drivers.NodeDir(t), "row.mjs", testenv.ReadFile(t, "testdata/row.mjs"))),
	} {
		d := postgres(t)
		execute(t, d.open(t), pageCode(t, "sql"))
		cmd.Env = postgresEnv(d)
		if out, err := cmd.CombinedOutput(); err != nil || balance(t, d.open(t)) != 120 {
			t.Errorf("%s: the balance is %d, want 120: %v\n%s", cmd, balance(t, d.open(t)), err, out)
		}
	}
}

// TestJavaRow runs the tests of Java's Row on PostgreSQL.
func TestJavaRow(t *testing.T) {
	t.Parallel()
	cmd := exec.Command("java", drivers.JUnit(t, ".*RowTest")...)
	cmd.Env = postgresEnv(postgres(t))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// TestCheckAndWrite: the page's script writes for the holder only, and MULTI for anyone.
func TestCheckAndWrite(t *testing.T) {
	t.Parallel()
	r, ctx := process.Start(t, 1).Nodes[0].Redis(), t.Context()
	grant, err := r.Do(ctx, "LOCK.ACQUIRE", "lock", "owner", 600_000).Int64Slice()
	if err != nil {
		t.Fatal(err)
	}
	for _, token := range []int64{grant[0], grant[0] - 1} {
		r.Eval(ctx, pageCode(t, "lua"), []string{"lock", "key"}, token, token)
		if got, err := r.Get(ctx, "key").Int64(); got != grant[0] {
			t.Errorf("after the script with token %d the key is %d, want %d: %v", token, got, grant[0], err)
		}
	}
	multi := r.TxPipeline()
	check := multi.Do(ctx, "LOCK.CHECK", "lock", grant[0]-1)
	multi.Set(ctx, "key", "late", 0)
	if _, err := multi.Exec(ctx); err != nil || check.Val() != int64(0) || r.Get(ctx, "key").Val() != "late" {
		t.Errorf("in MULTI: %v, %v: %v", check, r.Get(ctx, "key"), err)
	}
}
