package fence_test

import (
	"database/sql"
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/tests/internal/drivers"
	"github.com/redfence/redfence/tests/internal/process"
)

const (
	shortLease = 500 * time.Millisecond // of the client that pauses
	longLease  = 20 * time.Second       // of its rival, which must keep the lock

	goClient     = "Go client"
	pythonClient = "Python package"
	nodeClient   = "Node package"
	javaClient   = "Java package"
)

// A recipe is the code of docs/fencing.md, or a control that breaks one of its rules.
type recipe struct {
	name  string
	edits edits
	// loses reports whether a deposit is lost if the library pauses after step and resumes
	// between its rival's read and write. It is nil for the page's code.
	loses func(library, step string) bool
}

// hasToken reports whether a client that pauses after step continues with its own token.
func hasToken(library, step string) bool {
	return step != afterAcquire || slices.Contains([]string{goClient, pythonClient, nodeClient, javaClient}, library)
}

var (
	plainReadPython = [2]string{`READ = ".*"`, `READ = "SELECT balance FROM account WHERE id = %(id)s"`}
	plainReadJS     = [2]string{`query\(READ, \[id, token\]`, `query("SELECT balance FROM account WHERE id = $$1", [id]`}
	plainReadGo     = [2]string{`account\.Read\(.*?\)`, `db.QueryRow("SELECT balance FROM account WHERE id = $$1", id).Scan(&balance)`}

	plainReadPythonPackage = [2]string{`account\.read\(.*\)`, `db.execute("SELECT balance FROM account WHERE id = %s", [id]).fetchone()`}
	plainReadJSPackage     = [2]string{`await account\.read\(.*\)`, `(await db.query("SELECT balance FROM account WHERE id = $$1", [id])).rows[0]`}
	plainReadJava          = [2]string{`\(Long\) account\.read.*\)`, `Worker.plainRead(db)`}
)

var recipes = []recipe{
	{name: "page"},
	{name: "noFence", loses: hasToken, edits: edits{
		"python": {plainReadPython, {` AND token = %\(token\)s`, ``}},
		"js":     {plainReadJS, {`AND token = \$2`, `AND $$2::bigint > 0`}},
		"go":     {plainReadGo, {`account :=`, `_ =`}, {`account\.Write\(.*\)`, `fence.Exec(ctx, db, "UPDATE account SET balance = $$1 WHERE id = $$2", balance+amount, id)`}},

		"python package": {plainReadPythonPackage, {`account\.write\(.*\)`, `db.execute("UPDATE account SET balance = %s WHERE id = %s", [balance + amount, id])`}},
		"js package":     {plainReadJSPackage, {`account\.write\(\{ balance: (.*) \}\)`, `db.query("UPDATE account SET balance = $$2 WHERE id = $$1", [id, $1])`}},
		"java":           {plainReadJava, {`account\.write\(.*\)`, `db.createStatement().execute("UPDATE account SET balance = " + (balance + amount))`}},
	}},
	{name: "onlyWriteRaisesFence", loses: hasToken, edits: edits{
		"python": {plainReadPython, {` WHERE id = %\(id\)s AND token =`, `, token = %(token)s WHERE id = %(id)s AND coalesce(token, 0) <=`}},
		"js":     {plainReadJS, {` WHERE id = \$1 AND token =`, `, token = $$2 WHERE id = $$1 AND coalesce(token, 0) <=`}},
		"go":     {plainReadGo},

		"python package": {plainReadPythonPackage},
		"js package":     {plainReadJSPackage},
		"java":           {plainReadJava},
	}},
	{name: "tokenWithoutOwner", loses: func(library, step string) bool { return !hasToken(library, step) }, edits: edits{
		"python": {{`, lock\.local\.token`, ``}},
		"js":     {{`, lock\.value`, ``}},
		"go":     {{`, mutex\.Value\(\)`, ``}},
	}},
}

// A moment is when the paused client resumes, relative to its rival's deposit.
type moment string

const (
	beforeRead  moment = "before the rival's read"
	beforeWrite moment = "between the rival's read and write"
	afterWrite  moment = "after the rival's write"
)

// TestBank: seven libraries deposit into one account. Each is stopped past its lease after
// each step, and resumes at each moment of a rival's deposit, while leaders are killed.
// With the page's code the balance has every accepted deposit. Each control loses exactly
// the deposits that its broken rule protects.
func TestBank(t *testing.T) {
	t.Parallel()
	drivers.Python(t)
	goWorker := buildGoWorker(t, recipes)
	for _, r := range recipes {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			d := postgres(t)
			b := bank{t: t, recipe: r, cluster: process.Start(t, 3), db: d.open(t)}
			b.proxy = b.cluster.StartProxy(b.cluster.Leader())
			execute(t, b.db, pageCode(t, "sql"))
			opening := balance(t, b.db)
			workers := startWorkers(t, r, goWorker, b.proxy, d)
			moments := []moment{beforeWrite}
			if r.loses == nil {
				moments = append(moments, beforeRead, afterWrite)
			}
			for m, resume := range moments {
				for i, paused := range workers {
					for s, step := range []string{afterAcquire, afterToken, afterRead} {
						// Each client meets each rival, and a leader is killed for each client and each step.
						b.round(paused, workers[(i+1+(3*m+s)%(len(workers)-1))%len(workers)], step, resume, resume == beforeWrite && s == i%3)
					}
				}
			}
			if r.loses == nil {
				// Each program continues without the proxy's node.
				b.cluster.NodeOf(b.proxy).Kill()
				b.cluster.Leader()
				for _, w := range workers {
					b.deposit(w)
				}
				// An idle connection that PostgreSQL closes must not end the Node process.
				execute(t, b.db, "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()")
				b.deposit(workers[2])
				b.deposit(workers[5])
			}
			got, want := balance(t, b.db), opening+10*b.accepted
			t.Logf("%s: %d pauses, %d leaders killed, %d deposits rejected; %d and %d accepted deposits of 10 make %d: %d lost",
				r.name, b.rounds, b.kills, b.rejected, opening, b.accepted, got, (want-got)/10)
			if (got == want) != (r.loses == nil) {
				t.Errorf("the balance is %d, and the accepted deposits make %d", got, want)
			}
		})
	}
}

// bank is one recipe's cluster, account and counters.
type bank struct {
	t       *testing.T
	recipe  recipe
	cluster *process.Cluster
	proxy   *process.Node
	db      *sql.DB

	rounds, kills, accepted, rejected int
}

// round stops one client after a step until its lease has expired and its rival has the
// lock, and then lets both finish.
func (b *bank) round(paused, rival *worker, step string, resume moment, kill bool) {
	t, before := b.t, balance(b.t, b.db)
	paused.begin(shortLease, step)
	signal(t, paused.cmd, syscall.SIGSTOP) // stops the Go client's renewals, too
	if kill {
		b.killLeader()
	}
	process.Until(t, "the lease expires", func() bool {
		return errors.Is(b.cluster.Nodes[0].Redis().Do(t.Context(), "LOCK.TOKEN", "account:1").Err(), redis.Nil)
	})
	if resume == beforeRead {
		rival.begin(longLease, afterToken)
	} else {
		rival.begin(longLease, afterRead)
	}
	order := []*worker{paused, rival}
	if resume == afterWrite {
		slices.Reverse(order)
	}
	deposits := 0
	for _, w := range order {
		signal(t, w.cmd, syscall.SIGCONT)
		if w.finish() {
			deposits++
		} else if w == rival {
			t.Errorf("%s holds the lock, and its deposit was rejected", rival.library)
		}
	}
	b.rounds++
	b.accepted += deposits
	b.rejected += len(order) - deposits

	// A late deposit is harmless before the rival's read, and the fence accepts it.
	wantDeposits, wantLost := 1, 0
	if resume == beforeRead && hasToken(paused.library, step) {
		wantDeposits = 2
	} else if b.recipe.loses != nil && b.recipe.loses(paused.library, step) {
		wantDeposits, wantLost = 2, 1
	}
	if lost := deposits - (balance(t, b.db)-before)/10; deposits != wantDeposits || lost != wantLost {
		t.Errorf("%s paused after %s and resumed %s (%s): %d deposits accepted and %d lost, want %d and %d",
			paused.library, step, resume, rival.library, deposits, lost, wantDeposits, wantLost)
	}
}

// deposit makes one deposit without a pause.
func (b *bank) deposit(w *worker) {
	w.begin(longLease, afterRead)
	if !w.finish() {
		b.t.Fatalf("%s holds the lock, and its deposit was rejected", w.library)
	}
	b.accepted++
}

// killLeader restarts the leader after another node has taken over.
func (b *bank) killLeader() {
	old := b.cluster.Leader()
	old.Kill()
	b.cluster.Leader()
	old.Start()
	b.cluster.Ready()
	b.kills++
}
