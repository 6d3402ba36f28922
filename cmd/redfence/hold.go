package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/redfence/redfence/client"
	"github.com/redfence/redfence/cmd/redfence/internal/supervisor"
	"github.com/redfence/redfence/server/secure"
)

// hold has the settings of `redfence run`.
type hold struct {
	operator
	ttl, wait, atLeast, grace time.Duration
	shared                    bool
	permits                   int
	note                      string
	conflict                  int
	askSignal                 string         // as given by --on-ask
	onAsk                     syscall.Signal // 0 for none
	asked                     chan syscall.Signal
	messages                  io.Writer // standard error, without blocking
	addresses                 []string  // of the nodes, as the client takes them
}

const (
	tokenVariable = "REDFENCE_TOKEN"
	lockVariable  = "REDFENCE_LOCK"

	holdTTLDefault = 30 * time.Second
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

func newRun() *cobra.Command {
	var h hold
	cmd := &cobra.Command{
		Use:   "run NAME [flags] -- command [argument ...]",
		Short: "Run a command while holding a lock",
		Long: `Run a command while holding a lock, and exit with its status.

The lock is renewed until the command and all processes that it started have exited.
REDFENCE_TOKEN has the fencing token of the grant and REDFENCE_LOCK the name. Signals
are forwarded to the command. When the lock can't be kept all these processes get TERM,
and KILL before the lock can be given to another client; the status is 1 then.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 1 || len(args) < 2 {
				return errors.New("usage: redfence run NAME [flags] -- command [argument ...]")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("wait") {
				h.wait = math.MaxInt64
			}
			return h.run(cmd, args[0], args[1:])
		},
	}
	h.bind(cmd)
	f := cmd.Flags()
	f.Lookup("addr").Usage = "shared ports of nodes, host:port, tls://host:port or unix:/path, with commas (environment: " + addrVariable + ")"
	f.DurationVar(&h.ttl, "ttl", holdTTLDefault, "lease: how long the lock stays held after this process or its machine has died")
	f.DurationVar(&h.wait, "wait", 0, "how long to wait for the lock; 0s for no wait (default: no limit)")
	f.BoolVar(&h.shared, "shared", false, "take a read lock, which any number of clients can hold")
	f.IntVar(&h.permits, "permits", 0, "take one of this number of permits of a semaphore; all clients must give the same number")
	f.DurationVar(&h.atLeast, "at-least", 0, "keep the lock for at least this time after the start, also if the command ends earlier")
	f.DurationVar(&h.grace, "grace", 0, "time between TERM and KILL when the lock is lost (default a sixth of the lease, at most 5s)")
	f.StringVar(&h.note, "note", "", "text that LOCK.INFO shows")
	f.StringVar(&h.askSignal, "on-ask", "", "signal for the command, such as TERM, when another client asks for the lock by LOCK.ASK")
	f.IntVarP(&h.conflict, "conflict-exit-code", "E", exitFailed, "exit status if another client holds the lock, also after --wait; with 0 there is no message either")
	return cmd
}

// settle validates the flags and sets the defaults of the others.
func (h *hold) settle() error {
	if h.shared && h.permits != 0 {
		return usagef("--shared and --permits exclude one another")
	}
	if h.permits < 0 || h.atLeast < 0 || h.wait < 0 || h.grace < 0 {
		return usagef("--permits, --wait, --at-least and --grace must not be negative")
	}
	if h.conflict < 0 || h.conflict > 255 {
		return usagef("--conflict-exit-code: %d is no exit status", h.conflict)
	}
	// The lease lasts as long, so that the lock also stays held when this machine dies.
	h.ttl = max(h.ttl, h.atLeast)
	if h.grace == 0 {
		h.grace = min(h.ttl/gracePart, graceMax)
	}
	if h.ttl < client.MinTTL || h.margin() > h.ttl/2 {
		return usagef("--ttl %v is too short: at least %v, and 2.2 times the --grace of %v", h.ttl, client.MinTTL, h.grace)
	}
	if h.ttl%time.Millisecond != 0 {
		return usagef("--ttl and --at-least: %v is no whole number of milliseconds", h.ttl)
	}
	if h.askSignal != "" {
		if h.onAsk = signalOf(h.askSignal); h.onAsk == 0 {
			return usagef("--on-ask: %q is no signal; give a name, such as TERM or USR1", h.askSignal)
		}
	}
	if len(h.note) > client.NoteMax {
		return usagef("--note: %d bytes are more than %d", len(h.note), client.NoteMax)
	}
	nodes, err := h.nodes()
	if err != nil {
		return err
	}
	for _, addr := range nodes {
		addr, _ = secure.Address(addr)
		h.addresses = append(h.addresses, addr)
	}
	return h.readFiles()
}

// margin returns how long before the lease's end the command gets TERM.
func (h *hold) margin() time.Duration { return h.grace + h.grace/killPart }

func (h *hold) run(cmd *cobra.Command, name string, argv []string) error {
	if err := h.settle(); err != nil {
		return err
	}
	path, err := supervisor.Find(argv[0])
	if err != nil {
		return notStarted(err)
	}
	signals := supervisor.Notify()
	messages := newLogQueue(cmd.ErrOrStderr(), func(int) {})
	defer messages.end()
	h.messages, h.asked = messages, make(chan syscall.Signal, 1)

	muteRedis()
	c, err := client.Open(client.Options{Addresses: h.addresses, TLS: h.tls, Username: h.user, Password: h.password, Name: "redfence-run"})
	if err != nil {
		return err
	}
	defer c.Close()
	g, err := h.acquire(cmd.Context(), c, name, signals)
	if err != nil {
		return err
	}
	keepUntil := time.Now().Add(h.atLeast)
	go confirm(g)
	job := supervisor.Job{Path: path, Argv: argv, Env: jobEnvironment(name, g), Grace: h.grace}
	result, err := supervisor.Run(job, g, signals, h.asked)
	ended := jobError(result, err, context.Cause(g.Context()))
	if result.Survivors {
		return ended // a release would only let the next holder start sooner
	}
	if !result.Started {
		keepUntil = time.Time{}
	}
	released := h.release(g, keepUntil)
	if ended == nil && supervisor.PendingAbort(signals) == syscall.SIGINT { // Ctrl-C during the release
		ended = exitError{code: exitInterrupted}
	}
	return outcome(ended, released)
}

// jobEnvironment returns the environment of the command. Its variables replace those of an outer `redfence run`.
func jobEnvironment(name string, g *client.Grant) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool {
		return strings.HasPrefix(v, tokenVariable+"=") || strings.HasPrefix(v, lockVariable+"=")
	})
	return append(env, fmt.Sprintf("%s=%d", tokenVariable, g.Token()), lockVariable+"="+name)
}

// jobError returns the error of this program for the results of supervisor.Run. lost is the cause of a lost lock, if the client has one.
func jobError(result supervisor.Result, err, lost error) error {
	lost = cmp.Or(lost, client.ErrExpired) // the watchdog may have missed a renewal that came at the last moment
	switch {
	case errors.As(err, new(*fs.PathError)):
		return notStarted(err)
	case err != nil:
		return err
	case result.Survivors:
		return fmt.Errorf("the command could not be ended, and may run beside the next holder: %w", lost)
	case result.Lost:
		return fmt.Errorf("the command was ended: %w", lost)
	case result.Interrupted:
		return exitError{code: exitInterrupted}
	case result.Status != exitOK:
		return exitError{code: result.Status}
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
	tick := time.NewTicker(confirmEvery)
	defer tick.Stop()
	for {
		select {
		case <-g.Context().Done():
			return
		case <-tick.C:
			_ = g.Confirm(g.Context()) // the end of the context reports a lost lock; renewal covers a cluster that doesn't answer
		}
	}
}

// outcome returns one error for the result of the command and of the release. A lock that couldn't be
// released was held to the end and expires, so the command's result stands.
func outcome(ended, released error) error {
	var exit exitError
	switch {
	case released == nil, ended != nil && !errors.As(ended, &exit), exit.err != nil:
		return ended
	case ended == nil && errors.Is(released, client.ErrLost):
		return released
	}
	return exitError{code: exit.code, err: released}
}

// ask has the command signalled, once it runs.
func (h *hold) ask(who string) {
	fmt.Fprintf(h.messages, "redfence: another client asks for the lock: %s\n", shown(who))
	select {
	case h.asked <- h.onAsk:
	default: // the command has yet to get the signal for an earlier request
	}
}

// release releases the lock, or leaves it held until keepUntil.
func (h *hold) release(g *client.Grant, keepUntil time.Time) error {
	ctx, cancel := context.WithTimeout(context.Background(), releaseMax)
	defer cancel()
	if err := g.UnlockAfter(ctx, max(0, time.Until(keepUntil))); err != nil {
		return fmt.Errorf("the release of the lock: %w", err)
	}
	return nil
}
