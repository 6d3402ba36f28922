// Package run has `redfence run`, which holds a lock while a command runs. Package supervisor enforces the lease on the command's processes.
package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/logqueue"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/clientname"
	"github.com/redfence/redfence/internal/sleep"
)

// options has the settings of `redfence run`.
type options struct {
	operator.Target
	ttl, wait, atLeast, grace time.Duration
	atMost                    time.Duration // 0 for no limit
	shared, includeDaemons    bool
	permits                   int
	note                      string
	conflict                  int
	askSignal                 string         // as given by --on-ask
	onAsk                     syscall.Signal // 0 for none
	asked                     chan syscall.Signal
	messages                  io.Writer // standard error, without blocking
}

const (
	ttlDefault = 30 * time.Second
	// A command that must stop gets a gracePart-th of the lease to end by itself, at most graceMax.
	gracePart = 6
	graceMax  = 5 * time.Second
	// A killPart-th of the grace is kept in reserve, for the time that KILL takes to act.
	killPart = 10
	// releaseMax bounds the release after the command has ended. Beyond it the lock expires.
	releaseMax = 2 * time.Second
	// confirmEvery is the interval at which the lock is confirmed.
	confirmEvery = time.Second
)

// New returns `redfence run`.
func New() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "run NAME [flags] -- command [argument ...]",
		Short: "Run a command while holding a lock",
		Long: `Run a command while holding a lock, and exit with its status.

The lock is renewed until the command and its processes have exited, except for the daemons of a
command that succeeds. REDFENCE_TOKEN has the fencing token, and REDFENCE_LOCK the name of the lock.
Signals are forwarded to the command. If the lease can't be renewed, these processes get SIGTERM,
and SIGKILL before another client can acquire the lock; the exit status is then 1.

A daemon is an orphan in its own session. If the command fails or is killed, its daemons get SIGTERM,
and SIGKILL after --grace, before the lock is released.`,
		Example: `  redfence run nightly-report -- ./report.sh
  redfence run migrate --wait 0s --addr redis://locks.internal -- ./migrate`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return exit.Usagef("usage: redfence run NAME [flags] -- command [argument ...]")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("wait") {
				o.wait = math.MaxInt64
			}
			return o.run(cmd, args[0], args[1:])
		},
	}
	o.BindLocks(cmd)
	f := cmd.Flags()
	f.DurationVar(&o.ttl, "ttl", ttlDefault, "lease: how long the lock stays held after this process or its machine has died")
	f.DurationVar(&o.wait, "wait", 0, "how long to wait for the lock; 0s for no wait (default: no limit)")
	f.BoolVar(&o.shared, "shared", false, "take a read lock, which any number of clients can hold")
	f.IntVar(&o.permits, "permits", 0, "take one of this number of permits of a semaphore; all clients must give the same number")
	f.DurationVar(&o.atLeast, "at-least", 0, "keep the lock for at least this time after the start, even if the command exits earlier")
	f.DurationVar(&o.atMost, "at-most", 0, "terminate the command and stop renewing the lock this long after it was acquired (default: no limit)")
	f.DurationVar(&o.grace, "grace", 0, "time between TERM and KILL when the lock is lost, after --at-most, and for the daemons of a failed command (default a sixth of the lease, at most 5s)")
	f.BoolVar(&o.includeDaemons, "include-daemons", false, "wait for and signal daemons like all other processes of the command (Linux only)")
	f.StringVar(&o.note, "note", "", "note that LOCK.INFO shows")
	f.StringVar(&o.askSignal, "on-ask", "", "signal for the command, such as TERM, when another client asks for the lock by LOCK.ASK")
	f.IntVarP(&o.conflict, "conflict-exit-code", "E", exit.Failed, "exit status if another client holds the lock, also after --wait; with 0 there is no message either")
	return cmd
}

// validate checks the flags and sets the defaults of the others.
func (o *options) validate() error {
	if o.shared && o.permits != 0 {
		return exit.Usagef("--shared and --permits are mutually exclusive")
	}
	if o.permits < 0 || o.atLeast < 0 || o.wait < 0 || o.grace < 0 {
		return exit.Usagef("--permits, --wait, --at-least and --grace must not be negative")
	}
	if o.atMost < 0 {
		return exit.Usagef("--at-most must not be negative")
	}
	if o.conflict < 0 || o.conflict > 255 {
		return exit.Usagef("--conflict-exit-code %d: expected an exit status from 0 to 255", o.conflict)
	}
	// The lease lasts as long, so that the lock also stays held when this machine dies.
	o.ttl = max(o.ttl, o.atLeast)
	if o.grace == 0 {
		o.grace = min(o.ttl/gracePart, graceMax)
	}
	if o.ttl < client.MinTTL || max(o.grace, o.margin()) > o.ttl/2 { // the margin of a huge grace overflows
		return exit.Usagef("--ttl %v is too short: it must be at least %v, and 2.2 times the --grace of %v", o.ttl, client.MinTTL, o.grace)
	}
	if o.ttl%time.Millisecond != 0 {
		return exit.Usagef("--ttl and --at-least: %v is not a whole number of milliseconds", o.ttl)
	}
	if o.askSignal != "" {
		o.onAsk = signalOf(o.askSignal)
		if o.onAsk == 0 {
			return exit.Usagef("--on-ask: %q is not a signal; give a name, such as TERM or USR1", o.askSignal)
		}
	}
	if len(o.note) > client.NoteMax {
		return exit.Usagef("--note is too long: %d bytes, the limit is %d", len(o.note), client.NoteMax)
	}
	if o.includeDaemons {
		if err := supervisor.TrackDaemons(); err != nil {
			return exit.Usagef("--include-daemons is not supported on this system: %v", err)
		}
	}
	return o.ReadCredentials()
}

// margin returns how long before the lease's end the command gets TERM.
func (o *options) margin() time.Duration { return o.grace + o.grace/killPart }

func (o *options) run(cmd *cobra.Command, name string, argv []string) error {
	if err := o.validate(); err != nil {
		return err
	}
	path, err := supervisor.Find(argv[0])
	if err != nil {
		return notStarted(err)
	}
	signals := supervisor.Notify()
	messages := logqueue.New(cmd.ErrOrStderr(), func(int) {})
	defer messages.Close()
	o.messages, o.asked = messages, make(chan syscall.Signal, 1)

	operator.MuteRedis()
	c, err := client.Open(client.Options{
		Logger:    slog.New(slog.DiscardHandler), // a single wait loses nothing by blocking
		Addresses: strings.Split(o.Addr, ","), TLS: o.TLS, Username: o.User, Password: o.Password, DB: o.DB,
		Name: "redfence-run@" + clientname.Default(),
	})
	if err != nil {
		return err
	}
	defer c.Close()
	g, err := o.acquire(cmd.Context(), c, name, signals)
	if err != nil {
		return err
	}
	keepUntil := time.Now().Add(o.atLeast)
	go confirm(g)
	job := supervisor.Job{Path: path, Argv: argv, Env: jobEnvironment(name, g), Grace: o.grace, IncludeDaemons: o.includeDaemons}
	result, err := supervisor.Run(job, g, signals, o.asked)
	ended := jobError(result, err, context.Cause(g.Context()))
	if result.Survivors {
		return ended // a release would only let the next holder start sooner
	}
	if !result.Started {
		keepUntil = time.Time{}
	}
	released := o.release(g, keepUntil)
	if ended == nil && supervisor.PendingAbort(signals) == syscall.SIGINT { // Ctrl-C during the release
		ended = exit.Error{Status: exit.Interrupted}
	}
	return outcome(ended, released)
}

// jobEnvironment returns the environment of the command. Its variables replace those of an outer `redfence run`.
func jobEnvironment(name string, g *client.Grant) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, settings.TokenVariable+"=") || strings.HasPrefix(v, settings.LockVariable+"=")
	})
	return append(env, fmt.Sprintf("%s=%d", settings.TokenVariable, g.Token()), settings.LockVariable+"="+name)
}

// jobError returns the error of this program for the results of supervisor.Run. lost is the cause of a lost lock, if the client has one.
func jobError(result supervisor.Result, err, lost error) error {
	lost = cmp.Or(lost, client.ErrExpired) // the watchdog may have missed a renewal that came at the last moment
	if errors.Is(lost, client.ErrTooLong) {
		lost = errors.New("the lock was held for longer than --at-most")
	}
	switch {
	case errors.As(err, new(*fs.PathError)):
		return notStarted(err)
	case err != nil:
		return err
	case result.Survivors && !result.Lost:
		return errors.New("the command has failed, and its daemons could not be terminated: they may run concurrently with the next holder")
	case result.Survivors:
		return fmt.Errorf("the command could not be terminated, and may run concurrently with the next holder: %w", lost)
	case result.Lost:
		return fmt.Errorf("the command was terminated: %w", lost)
	case result.Interrupted:
		return exit.Error{Status: exit.Interrupted}
	case result.Status != exit.OK:
		return exit.Error{Status: result.Status}
	}
	return nil
}

// signalOf returns the signal with a name such as TERM or SIGTERM, 0 if there is none.
func signalOf(name string) syscall.Signal {
	return unix.SignalNum("SIG" + strings.TrimPrefix(strings.ToUpper(name), "SIG"))
}

// confirm asks the cluster regularly whether the lock is still held. After LOCK.BREAK another client may
// have it at once, and renewal alone would notice that late.
func confirm(g *client.Grant) {
	for range sleep.Every(confirmEvery, g.Context().Done()) {
		_ = g.Confirm(g.Context()) // the end of the context reports a lost lock; renewal covers a cluster that doesn't answer
	}
}

// outcome returns one error for the result of the command and of the release. A lock that couldn't be
// released was held to the end and expires, so the command's result stands.
func outcome(ended, released error) error {
	var status exit.Error
	switch {
	case released == nil, ended != nil && !errors.As(ended, &status), status.Err != nil:
		return ended
	case ended == nil && errors.Is(released, client.ErrLost):
		return released
	}
	return exit.Error{Status: status.Status, Err: released}
}

// forwardAsk signals the command, once it runs.
func (o *options) forwardAsk(by string) {
	fmt.Fprintf(o.messages, "redfence: another client asks for the lock: %s\n", terminal.Safe(by))
	select {
	case o.asked <- o.onAsk:
	default: // the command has yet to get the signal for an earlier request
	}
}

// release releases the lock, or leaves it held until keepUntil.
func (o *options) release(g *client.Grant, keepUntil time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), releaseMax)
	defer cancel()
	if err := g.UnlockAfter(ctx, max(0, time.Until(keepUntil))); err != nil {
		return fmt.Errorf("failed to release the lock: %w", err)
	}
	return nil
}

// Exit statuses beside the command's own, as shells and nohup have them.
const (
	exitNotExecutable = 126
	exitNotFound      = 127
)

// notStarted returns the error of a command that can't be run.
func notStarted(err error) error {
	if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
		return exit.Error{Status: exitNotFound, Err: err}
	}
	return exit.Error{Status: exitNotExecutable, Err: err}
}
