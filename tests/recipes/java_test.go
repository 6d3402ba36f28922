package recipes_test

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

var kills = flag.Int("kills", 2, "the number of leaders that are killed under the scheduled job of docs/java.md")

const (
	javaPage  = "docs/java.md"
	jobPeriod = 5 * time.Second
)

// testVersion keeps the artifact that a developer has installed.
var testVersion = strings.NewReplacer("<version>0.9.0<", "<version>0-test<")

// TestJavaPage installs client/java by the page's command, and runs the page's programs in Maven projects outside the checkout.
// No other test runs beside it, since it measures periods.
func TestJavaPage(t *testing.T) {
	drivers.Jars(t)
	clone := t.TempDir()
	runScript(t, testenv.Root(t), "tar -c client/java/src | tar -x -C "+quoted(clone))
	testenv.WriteFile(t, clone, "client/java/pom.xml", testVersion.Replace(readPage(t, "client/java/pom.xml")))
	runScript(t, clone, strings.ReplaceAll(pageCommands(t, javaPage, "mvn")[0], "/path/to/clone", quoted(clone)))

	c := process.Start(t, 3)
	edit := strings.NewReplacer("127.0.0.1:6379", c.StartProxy(c.Leader()).Client,
		`"0 * * * * *"`, fmt.Sprintf(`"*/%d * * * * *"`, jobPeriod/time.Second), `"30s"`, fmt.Sprintf(`"%dms"`, jobPeriod.Milliseconds()*3/5),
		`grant.token());`, `grant.token() + " " + System.currentTimeMillis());`)
	plain, spring := t.TempDir(), t.TempDir()
	var programs []string
	for _, code := range eachBlock(t, javaPage, "java") {
		dir, name := spring, regexp.MustCompile(`public class (\w+)`).FindStringSubmatch(code)[1]
		if !strings.Contains(code, "@SpringBootApplication") {
			dir, programs = plain, append(programs, name)
		}
		testenv.WriteFile(t, dir, "src/main/java/"+name+".java", edit.Replace(code))
	}
	classpath := buildMaven(t, plain)
	if strings.Contains(classpath, "shedlock") {
		t.Errorf("ShedLock is no optional dependency: %s", classpath)
	}
	for _, name := range programs {
		run(t, "", plain, "java", drivers.JVM(classpath, name)...)
	}
	testenv.WriteFile(t, spring, "application.properties", strings.Replace(edit.Replace(blocks(t, javaPage, "properties")), "//", "//jobs:secret@", 1))
	if err := c.Leader().Redis().Do(t.Context(), "ACL", "SETUSER", "jobs", "on", ">secret", "~job-lock:*", "+@lock").Err(); err != nil {
		t.Fatal(err)
	}
	scheduleThroughKills(t, c, spring, buildMaven(t, spring))
}

// buildMaven compiles the sources in dir with the page's dependency, and returns their class path.
func buildMaven(t *testing.T, dir string) string {
	t.Helper()
	dependency := testVersion.Replace(blocks(t, javaPage, "xml"))
	testenv.WriteFile(t, dir, "pom.xml", strings.Replace(testenv.ReadFile(t, "testdata/pom.xml.txt"), "DEPENDENCY", dependency, 1))
	runScript(t, dir, "mvn -B -q compile dependency:build-classpath")
	return "target/classes:" + testenv.ReadFile(t, filepath.Join(dir, "classpath"))
}

// A jobRun is a line of the job's output.
type jobRun struct{ token, unixMilli int64 }

func (r jobRun) period() int64 { return r.unixMilli / jobPeriod.Milliseconds() }

func jobRuns(output string) (runs []jobRun) {
	for line := range strings.Lines(output) {
		var r jobRun
		if _, err := fmt.Sscanf(line, "locked %d %d\n", &r.token, &r.unixMilli); err == nil && strings.HasSuffix(line, "\n") {
			runs = append(runs, r)
		}
	}
	return runs
}

// startInstances starts three instances of the application, and returns a function that returns their output so far.
func startInstances(t *testing.T, dir, classpath string) func() string {
	log, err := os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	output := func() string { return testenv.ReadFile(t, log.Name()) }
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(output())
		}
	})
	for range 3 {
		cmd := exec.CommandContext(t.Context(), "java", drivers.JVM(classpath, "example.Reports")...)
		cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = dir, log, log, testenv.ChildAttr()
		cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, process.Wait
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Wait()
			if cmd.ProcessState.ExitCode() != 128+int(syscall.SIGTERM) {
				t.Errorf("an instance didn't exit at SIGTERM: %v", cmd.ProcessState)
			}
		})
	}
	return output
}

// scheduleThroughKills requires that the job runs at most once a period, and again after each kill.
func scheduleThroughKills(t *testing.T, c *process.Cluster, dir, classpath string) {
	output := startInstances(t, dir, classpath)
	// In a JVM that is starting, Spring can be late by more than this short lockAtLeastFor.
	process.UntilWithin(t, 3*time.Minute, "each instance has asked for the lock", func() bool {
		var list string
		for _, n := range c.Nodes {
			list += n.Redis().ClientList(t.Context()).Val()
		}
		return len(regexp.MustCompile(`cmd=lock\..* user=jobs `).FindAllString(list, -1)) >= 3
	})
	began := jobRun{unixMilli: time.Now().UnixMilli()}.period()
	runs := func() []jobRun {
		return slices.DeleteFunc(jobRuns(output()), func(r jobRun) bool { return r.period() <= began })
	}
	untilRun := func() {
		before := len(runs())
		process.Until(t, "the job runs", func() bool { return len(runs()) > before })
	}
	untilRun()
	for i := range *kills {
		// The kill comes under the lock, or as the instances ask for it, or shortly before that.
		leader, phase := c.Leader(), []time.Duration{jobPeriod / 6, 0, jobPeriod * 9 / 10}[i%3]
		moment := time.Now().Add(-phase).Truncate(jobPeriod).Add(jobPeriod + phase)
		process.Until(t, "the schedule reaches the phase", func() bool { return time.Now().After(moment) })
		leader.Kill()
		c.Leader()
		untilRun()
		leader.Start()
		c.Ready()
	}
	all := runs()
	for i, r := range all[1:] {
		if r.token <= all[i].token || r.period() <= all[i].period() {
			t.Errorf("run %v follows run %v, want a higher token and a later period", r, all[i])
		}
	}
	periods := int(all[len(all)-1].period() - began)
	t.Logf("%d leaders killed: %d runs in %d periods of %v, %d missed", *kills, len(all), periods, jobPeriod, periods-len(all))
}
