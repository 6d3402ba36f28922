package process_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/process"
)

// fileCluster has nodes with an ACL file and a password of their own. The user ops is in every file.
type fileCluster struct {
	*process.Cluster
	t   *testing.T
	dir string
}

const allRights = " ~* &* +@all"

func startFileCluster(t *testing.T, size int, bin, users string, flags ...string) *fileCluster {
	c := &fileCluster{process.New(t, size, flags...), t, t.TempDir()}
	for i, n := range c.Nodes {
		n.Bin, n.Args = bin, append(n.Args, "--acl-file", filepath.Join(c.dir, n.ID))
		c.write(i, users)
		n.Env = []string{"REDFENCE_PASSWORD=first"}
		n.Start()
	}
	c.Ready()
	return c
}

// write gives a node a file with the users in a list such as "a on >pw; b off".
func (c *fileCluster) write(i int, users string) {
	text := "user ops on >pw" + allRights + "\n"
	for user := range strings.SplitSeq(users, "; ") {
		text += "user " + user + allRights + "\n"
	}
	c.save(i, text)
}

func (c *fileCluster) save(i int, text string) {
	if err := os.WriteFile(filepath.Join(c.dir, c.Nodes[i].ID), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// restart restarts a node with the binary under test. An empty argument leaves that setting as it is.
func (c *fileCluster) restart(i int, users, password string) {
	n := c.Nodes[i]
	if users != "" {
		c.write(i, users)
	}
	if password != "" {
		n.Env = []string{"REDFENCE_PASSWORD=" + password}
	}
	if n.Running() {
		if err := n.Terminate(); err != nil {
			c.t.Fatal(err)
		}
	}
	n.Bin = ""
	n.Start()
	n.Ready()
}

// try sends a command on a new connection, with a login such as "ops:pw".
func (c *fileCluster) try(n *process.Node, login, command string) error {
	user, password, _ := strings.Cut(login, ":")
	client := redis.NewClient(&redis.Options{Addr: n.Client, Username: user, Password: password})
	defer client.Close()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	return client.Do(c.t.Context(), args...).Err()
}

func (c *fileCluster) do(i int, command string) {
	c.t.Helper()
	process.Until(c.t, command+" succeeds", func() bool { return c.try(c.Nodes[i], "ops:pw", command) == nil })
}

// want checks logins on every node, once that has caught up.
func (c *fileCluster) want(step, valid, revoked string) {
	c.t.Helper()
	for i, n := range c.Nodes {
		c.do(i, "ACL USERS")
		for login := range strings.FieldsSeq(valid) {
			if err := c.try(n, login, "PING"); err != nil {
				c.t.Fatalf("%s: %s at %s: %v", step, login, n.ID, err)
			}
		}
		for login := range strings.FieldsSeq(revoked) {
			if err := c.try(n, login, "PING"); err == nil || !strings.Contains(err.Error(), "WRONGPASS") {
				c.t.Fatalf("%s: %s at %s: %v, want WRONGPASS", step, login, n.ID, err)
			}
		}
	}
}

// replace gives a node a new machine with an empty disk.
func (c *fileCluster) replace(i int, users, password string) {
	c.Nodes[i].Kill()
	c.Nodes[i].Dir = c.t.TempDir()
	c.restart(i, users, password)
}

// TestChangedLoginsApplyOnce gives the nodes their files one by one, on old machines and on new ones.
func TestChangedLoginsApplyOnce(t *testing.T) {
	t.Parallel()
	const v1, v2, v3 = "a on >1; gone on >1", "a on >2; b on >1", "a on >3; b on >1; temporary on >1"
	c := startFileCluster(t, 3, "", v1, "--insecure") // a node joins with an empty disk
	c.do(0, "ACL SETUSER manual on >1 +ping")
	c.replace(0, v2, "second")
	c.want("the first new machine", "a:2 b:1 manual:1 default:second", "a:1 gone:1 default:first")
	c.do(0, "ACL SETUSER b off")
	c.restart(1, "", "")
	c.want("an unchanged file", "a:2 default:second", "a:1 b:1 gone:1 default:first")
	c.restart(2, v3, "third")
	c.want("a node skips a version", "a:3 temporary:1 default:third", "a:2 b:1 default:second")
	c.replace(1, v2, "second")
	c.want("a stale machine", "a:3 default:third", "a:2 b:1 default:second")
	c.restart(0, "", "")
	c.restart(2, v2, "second")
	c.want("a return of all nodes", "a:2 manual:1 default:second", "a:3 b:1 temporary:1 default:third")
}

// TestEarlierFileAfterARemoval checks that a user is deleted when the last member that has its line is removed, as when machines are
// replaced under new ids.
func TestEarlierFileAfterARemoval(t *testing.T) {
	t.Parallel()
	c := startFileCluster(t, 3, "", "a on >1")
	c.restart(2, "a on >1; temporary on >1", "")
	c.restart(0, "", "")
	c.want("a member has the user", "temporary:1", "")
	c.Nodes[2].Kill()
	process.Until(t, "the member is removed", func() bool {
		cmd := exec.Command(process.Binary(t), "cluster", "remove", c.Nodes[2].ID, "--addr", c.Nodes[0].Client, "--user", "ops")
		cmd.Env = append(os.Environ(), "REDFENCE_PASSWORD=pw")
		return cmd.Run() == nil
	})
	process.Until(t, "the user is deleted", func() bool {
		err := c.try(c.Nodes[1], "temporary:1", "PING")
		return err != nil && strings.Contains(err.Error(), "WRONGPASS")
	})
}

// TestChangedLoginsOfOneNode mixes starts with commands, a backup and a recovery.
func TestChangedLoginsOfOneNode(t *testing.T) {
	t.Parallel()
	c := startFileCluster(t, 1, "", "a on >1")
	n := c.Nodes[0]
	run := func(args ...string) {
		cmd := exec.Command(process.Binary(t), args...)
		cmd.Env = append(os.Environ(), "REDFENCE_PASSWORD=pw")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", args, err, out)
		}
	}
	c.write(0, "a on >1; loaded on >1")
	c.do(0, "ACL LOAD")
	c.restart(0, "a on >1", "")
	c.want("a return after ACL LOAD", "a:1", "loaded:1")

	c.do(0, "ACL SETUSER a resetpass >manual")
	c.do(0, "ACL SETUSER default off")
	c.save(0, "\ufeff# users\r\nuser a ON ~* >1 &* allcommands\r\n\r\nuser ops on >pw"+allRights+"\r\n")
	c.restart(0, "", "second")
	c.want("another spelling", "a:manual", "a:1 default:first default:second")
	c.do(0, "ACL SETUSER default on")
	c.restart(0, "a on >1 maxclients=9; b on >1", "")
	c.want("another part of the line", "a:manual b:1 default:second", "a:1 default:first")

	c.restart(0, "b on >2", "")
	backup := filepath.Join(c.dir, "backup")
	run("backup", backup, "--addr", n.Client, "--user", "ops")
	n.Kill()
	n.Dir = t.TempDir()
	run("restore", backup, "--data-dir", n.Dir, "--wait", "0s")
	c.restart(0, "c on >1", "third")
	c.want("settings that are newer than the backup", "c:1 default:third", "b:2 default:first default:second")
	n.Kill()
	n.Dir = t.TempDir()
	run("restore", backup, "--data-dir", n.Dir, "--wait", "0s")
	c.restart(0, "a on >1", "first")
	c.want("a stale file after a restore", "b:2 default:second", "a:1 a:manual b:1 default:first")
	n.Kill()
	run("recover", "--data-dir", n.Dir, "--wait", "0s")
	c.restart(0, "b on >3", "")
	c.want("a change after a recovery", "b:3", "b:2")
}

// TestChangedLoginsDuringAnUpgrade checks that an upgraded cluster undoes no revocation, also with a stale file on one node, and applies
// the next edit.
func TestChangedLoginsDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	const edited = "a on >2; b on >1; c on >1; d on >1"
	c := startFileCluster(t, 3, process.Released(t, process.PreviousRelease), "a on >1; gone on >1", "--insecure")
	c.restart(0, "", "")
	c.write(1, edited)
	c.write(2, edited)
	for _, command := range []string{"ACL LOAD", "ACL SETUSER a resetpass >3", "ACL SETUSER b off", "ACL DELUSER c"} {
		c.do(2, command)
	}
	c.restart(1, "", "")
	c.restart(2, "", "")
	for _, n := range c.Nodes {
		process.Until(t, n.ID+" has reported its file", func() bool { return strings.Contains(n.Log(), "users differ from --acl-file") })
	}
	c.want("the upgrade", "a:3 d:1 default:first", "a:1 a:2 b:1 c:1 gone:1")
	c.replace(0, "a on >4; b on >1; c on >1", "second")
	c.want("a change after the upgrade", "a:4 default:second", "a:3 b:1 c:1 d:1 default:first")
}
