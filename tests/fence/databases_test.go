package fence_test

import (
	"database/sql"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	_ "github.com/lib/pq"
	_ "github.com/mattn/go-sqlite3"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

// database is a real one: how a second process opens it, too.
type database struct{ driver, source string }

func (d database) open(t *testing.T) *sql.DB {
	t.Helper()
	db, err := sql.Open(d.driver, d.source)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db
}

// databases are a PostgreSQL server and an SQLite file, both new.
func databases(t *testing.T) map[string]database {
	t.Helper()
	return map[string]database{
		"PostgreSQL": postgres(t),
		"SQLite":     {"sqlite3", "file:" + filepath.Join(t.TempDir(), "test.db") + "?_busy_timeout=10000&_txlock=immediate"},
	}
}

// postgresServer is shared by all tests, since initdb takes seconds.
var postgresServer struct {
	once    sync.Once
	source  string // without a database; empty if the server didn't start
	created atomic.Int64
	dir     string
	cmd     *exec.Cmd
}

// postgres returns a new, empty database.
func postgres(t *testing.T) database {
	t.Helper()
	s := &postgresServer
	s.once.Do(func() { startPostgres(t) })
	if s.source == "" {
		t.Fatal("PostgreSQL didn't start")
	}
	name := fmt.Sprint("test", s.created.Add(1))
	execute(t, database{"postgres", s.source + " dbname=postgres"}.open(t), "CREATE DATABASE "+name)
	return database{"postgres", s.source + " dbname=" + name}
}

func stopPostgres() {
	if server := postgresServer.cmd; server != nil {
		// SIGINT is its fast shutdown. The exit status doesn't matter.
		_ = server.Process.Signal(syscall.SIGINT)
		_ = server.Wait()
	}
	os.RemoveAll(postgresServer.dir)
}

// startPostgres starts the server on a free port. It refuses to run as root, so it runs as
// its own user then.
func startPostgres(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp("", "redfence-postgres")
	if err != nil {
		t.Fatal(err)
	}
	postgresServer.dir = dir
	attr := testenv.ChildAttr()
	if os.Geteuid() == 0 {
		u, err := user.Lookup("postgres")
		if err != nil {
			t.Fatalf("PostgreSQL doesn't run as root: %v", err)
		}
		uid, _ := strconv.Atoi(u.Uid)
		gid, _ := strconv.Atoi(u.Gid)
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
		attr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	run := func(name string, args ...string) *exec.Cmd {
		cmd := exec.Command(program(t, name), args...)
		cmd.Dir, cmd.SysProcAttr = dir, attr
		return cmd
	}
	data := filepath.Join(dir, "data")
	if out, err := run("initdb", "-D", data, "-U", "test", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync").CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v\n%s", err, out)
	}
	host, port, _ := net.SplitHostPort(freeport.Addrs(t, 1)[0])
	server := run("postgres", "-D", data, "-h", host, "-p", port, "-k", dir, "-F")
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	postgresServer.cmd = server
	source := fmt.Sprintf("host=%s port=%s user=test sslmode=disable", host, port)
	db := database{"postgres", source + " dbname=postgres"}.open(t)
	process.Until(t, "PostgreSQL answers", func() bool { return db.Ping() == nil })
	postgresServer.source = source
}

// program finds one of PostgreSQL's, which Debian keeps out of the path.
func program(t *testing.T, name string) string {
	t.Helper()
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
	if len(found) == 0 {
		t.Fatalf("this needs PostgreSQL: %s is not here (Debian: postgresql)", name)
	}
	return found[len(found)-1]
}
