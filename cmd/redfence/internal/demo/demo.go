// Package demo has `redfence demo`: three nodes on this machine, and clients that take locks. Each node is a process, so that a user can kill it.
package demo

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/cluster"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/serve"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/democlients"
	"github.com/redfence/redfence/server/node"
)

const (
	nodeCount = 3
	// seatCount equals nodeCount, so that the Redlock client has each seat on another node.
	seatCount = nodeCount
	// firstPort is below the ports that systems give to outgoing connections.
	firstPort = 30000
	// restartDelay is the delay before a node that the user has killed restarts.
	restartDelay = 10 * time.Second
)

// demo is a cluster on this machine, to look at.
type demo struct {
	port     int
	asJSON   bool
	dir      string
	nodes    []*process
	line     string // of --cluster
	out, err io.Writer
}

// New returns `redfence demo`.
func New(version string) *cobra.Command {
	d := demo{}
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Start three nodes with some clients, to try things out",
		Long: `Start three nodes on this machine, and suggest what to try: the web console, redis-cli,
killing the leader. Its clients use mutexes, a semaphore, sessions, and Redlock on seats.
One of them lets its lease expire. On the locks named "incident:...", other clients cause an
overrun, an expiry, a break, a delete of another client's lock, polling and a deadlock.

The nodes listen on free ports of 127.0.0.1, and keep their data in a temporary directory.
A node that you kill restarts after ten seconds. Ctrl-C stops all nodes and removes the data.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if d.port < 1 || d.port > 65535 {
				return exit.Usagef("--port %d: expected 1 to 65535", d.port)
			}
			ctx, stop := exit.OnSignal(cmd.Context(), syscall.SIGHUP)
			defer stop()
			d.out, d.err = cmd.OutOrStdout(), cmd.ErrOrStderr()
			err := d.run(ctx)
			if ctx.Err() != nil {
				return nil
			}
			return err
		},
	}
	cmd.Flags().IntVar(&d.port, "port", firstPort, "first port to try when searching for free ports")
	cmd.Flags().BoolVar(&d.asJSON, "json", false, "print the addresses and process ids of the nodes as JSON")
	cmd.AddCommand(serve.NewChild("node", "Run one node of a demo, as long as standard input is open", version, func(stdin io.Reader, _ *node.Config) (func(), error) {
		return func() { _, _ = io.Copy(io.Discard, stdin) }, nil
	}))
	return cmd
}

// run starts the cluster and its clients, and waits until ctx ends.
func (d *demo) run(ctx context.Context) error {
	operator.MuteRedis()
	if err := d.plan(); err != nil {
		return err
	}
	defer func() {
		for _, n := range d.nodes {
			n.kill()
		}
		_ = os.RemoveAll(d.dir)
	}()
	if columns, _ := terminal.Size(d.err); columns > 0 {
		fmt.Fprintln(d.err, "starting three nodes ...")
	}
	for _, n := range d.nodes {
		if err := n.start(d.line); err != nil {
			return err
		}
	}
	for _, n := range d.nodes {
		if err := n.waitReady(ctx); err != nil {
			return err
		}
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	clients := democlients.Nodes{Addrs: d.addrs(), Masters: d.masters(), Open: client.Open}
	if err := clients.StartWellBehaved(ctx); err != nil {
		return err
	}
	if err := clients.StartIncidents(ctx); err != nil {
		return err
	}
	if err := d.printGuide(ctx); err != nil {
		return err
	}
	return d.supervise(ctx)
}

// plan chooses a directory and the ports.
func (d *demo) plan() error {
	addrs, err := freePorts(d.port, (3+seatCount)*nodeCount)
	if err != nil {
		return err
	}
	d.dir, err = os.MkdirTemp("", "redfence-demo-")
	if err != nil {
		return err
	}
	var line []string
	for i := range nodeCount {
		id := fmt.Sprintf("n%d", i+1)
		n := &process{id: id, client: addrs[i], http: addrs[nodeCount+i], raft: addrs[2*nodeCount+i], dir: filepath.Join(d.dir, id)}
		n.seats = addrs[3*nodeCount+i*seatCount:][:seatCount]
		d.nodes = append(d.nodes, n)
		line = append(line, n.id+"="+n.raft)
	}
	d.line = strings.Join(line, ",")
	return nil
}

func (d *demo) addrs() (addrs []string) {
	for _, n := range d.nodes {
		addrs = append(addrs, n.client)
	}
	return addrs
}

// masters returns the addresses that a Redlock client lists: the first seat of the first node, the second of the second, and so on.
func (d *demo) masters() (addrs []string) {
	for i, n := range d.nodes {
		addrs = append(addrs, n.seats[i])
	}
	return addrs
}

// printGuide prints the addresses of the nodes, and what to try.
func (d *demo) printGuide(ctx context.Context) error {
	leader := d.nodes[0]
	st, _ := cluster.StatusOf(ctx, operator.Target{}, leader.client)
	for _, n := range d.nodes {
		if n.id == st.Leader {
			leader = n
		}
	}
	if d.asJSON {
		var nodes []any
		for _, n := range d.nodes {
			nodes = append(nodes, map[string]any{
				"node": n.id, "leader": n == leader, "client": n.client, "seats": n.seats, "http": n.http, "pid": n.cmd.Process.Pid, "log": n.logFile(),
			})
		}
		return terminal.WriteJSONLine(d.out, map[string]any{"nodes": nodes})
	}
	self, other := terminal.ShellLine(os.Args[:1]), d.nodes[0]
	if other == leader {
		other = d.nodes[1]
	}
	cli := terminal.ShellLine((&operator.Target{Addr: other.client}).RedisCLI())
	t := terminal.Table{Columns: []terminal.Column{{Title: "NODE"}, {Title: "REDIS PROTOCOL"}, {Title: "CONSOLE"}, {Title: "PROCESS"}}}
	for _, n := range d.nodes {
		t.Add(n.id, n.client, "http://"+n.http+"/", fmt.Sprint(n.cmd.Process.Pid))
	}
	if err := t.Write(d.out, 0); err != nil {
		return err
	}
	_, err := fmt.Fprintf(d.out, `
Clients take locks and wait for them. The web console shows it:  http://%s/
With redis-cli:  %s
A Redlock client lists these seats as its three masters:  %s

Try in another terminal:

  export REDFENCE_ADDR=%s

1. Show the holder, the queue and the expiry of the lock "door":
     %s explain door
2. Join its queue. The first number of the reply is your fencing token:
     %s LOCK.ACQUIRE door me 10000 WAIT 60000
3. See what went wrong: an overrun, an expiry, a break and a delete; clients that poll; a deadlock:
     %s history --prefix %s
     %s explain %s
     %s explain %s
4. Kill %s, the leader, and see that the locks survive. It restarts after ten seconds:
     kill -9 %d
     %s top

Ctrl-C stops all nodes and removes the data.
`, other.http, cli, strings.Join(d.masters(), " "), strings.Join(d.addrs(), ","), self, cli,
		self, democlients.IncidentPrefix, self, democlients.PolledLock, self, democlients.DeadlockA, leader.id, leader.cmd.Process.Pid, self)
	return err
}

// supervise restarts the nodes that exit, until ctx ends.
func (d *demo) supervise(ctx context.Context) error {
	exited, due := make(chan *process, nodeCount), make(chan *process, nodeCount)
	for _, n := range d.nodes {
		go n.notifyExit(exited)
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case n := <-exited:
			fmt.Fprintf(d.err, "%s exited (%v), restarting in %v\n", n.id, n.cmd.ProcessState, restartDelay)
			time.AfterFunc(restartDelay, func() { due <- n })
		case n := <-due:
			if err := n.start(d.line); err != nil {
				return err
			}
			fmt.Fprintf(d.err, "%s restarted as process %d\n", n.id, n.cmd.Process.Pid)
			go n.notifyExit(exited)
		}
	}
}
