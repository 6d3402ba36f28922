package locks

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// Exit statuses of redfence break, beside those of package exit.
const (
	exitFree    = 3
	exitChanged = 4
)

// membersScript defines a function that returns the members of a collection, and the highest of their tokens. A new member
// raises that token, unlike the key's own. The result is that of fsm.State.NewestMemberToken, which no command exposes.
const membersScript = `local function members(kind)
  local all, newest = kind == 'zset' and redis.call('ZRANGE', KEYS[1], 0, -1) or redis.call(kind == 'set' and 'SMEMBERS' or 'HKEYS', KEYS[1]), 0
  for _, member in ipairs(all) do newest = math.max(newest, redis.call('LOCK.TOKEN', KEYS[1], member) or 0) end
  return all, newest
end
`

// readScript returns the results of that function for the type in ARGV.
const readScript = membersScript + `return {members(ARGV[1])}`

// breakScript breaks a lock if it still has the token, mode and owner in ARGV, no longer a delay than the fourth argument, and no members
// but the remaining ones. It returns 1, or 0 if the lock is free, or -1 if it has changed. As one log entry, it lets no grant come between
// the check and the break. The names of members are compared because those from old data share the token of their key. Without a
// grant, the token is that of model.Lock.NewestVote.
const breakScript = membersScript + `local function map(list)
  local fields = {}
  for i = 1, #list, 2 do fields[list[i]] = list[i+1] end
  return fields
end
local reply = redis.call('LOCK.INFO', KEYS[1])
if not reply then return 0 end
local info = map(reply)
local token = info.token or 0
if token == 0 then
  for _, vote in ipairs(info.seats) do token = math.max(token, map(vote).token) end
end
if #ARGV > 4 and (info.type == 'hash' or info.type == 'zset' or info.type == 'set') then
  local shown, all, newest = {}, members(info.type)
  for i = 5, #ARGV do shown[ARGV[i]] = true end
  for _, member in ipairs(all) do
    if not shown[member] then return -1 end
  end
  token = math.max(token, newest)
end
if token ~= tonumber(ARGV[1]) or (info.mode or '') ~= ARGV[2] or (info.owner or '') ~= ARGV[3] then return -1 end
if (info['delay-left-ms'] or 0) > tonumber(ARGV[4]) then return -1 end
return redis.call('LOCK.BREAK', KEYS[1])`

// delaySlack is how much longer than expected a delay may have left and still count as the one that was shown. A delay has no token, and
// the lease clock can lag behind this machine's.
const delaySlack = time.Second

// breaker has the settings of redfence break.
type breaker struct {
	operator.Conn
	token       int64 // 0 without --token
	yes, asJSON bool
}

// NewBreak returns `redfence break`.
func NewBreak() *cobra.Command {
	var b breaker
	cmd := &cobra.Command{
		Use:   "break NAME",
		Short: "Force the release of a lock",
		Long: `Show the holder of a lock, ask for confirmation, and break the lock. Only the grant that was shown
is broken: if another client has acquired the lock meanwhile, nothing happens. Without a terminal,
give --token or --yes.

The holder keeps running until it notices the loss. Make sure that it has stopped, unless the
resource rejects stale fencing tokens.

A lock with several holders loses all of them; its token is that of the newest one. On the seats,
the members of a collection are compared on only one seat.

The user needs permission for LOCK.INFO, LOCK.BREAK and EVAL, and for a hash, set or sorted set also
for LOCK.TOKEN and HKEYS, SMEMBERS or ZRANGE.

Exit status:
  0  the lock was broken
  1  an error occurred, or the answer was no
  2  invalid arguments, or no way to confirm
  3  the lock is free
  4  the lock has another token or holder now, and was not broken`,
		Example: `  redfence break order:17
  redfence break order:17 --token 58921804300021`,
	}
	b.BindLocks(cmd)
	runWithName(cmd, func(name string) error {
		if cmd.Flags().Changed("token") && b.token < 1 {
			return exit.Usagef("--token %d: expected a positive fencing token", b.token)
		}
		defer b.Close()
		return b.run(cmd, name)
	})
	f := cmd.Flags()
	f.Int64Var(&b.token, "token", 0, "break the lock only if it has this fencing token, without confirmation")
	f.BoolVarP(&b.yes, "yes", "y", false, "break the current grant without confirmation")
	f.BoolVar(&b.asJSON, "json", false, "print the LOCK.INFO fields of the broken lock as JSON")
	return cmd
}

func (b *breaker) run(cmd *cobra.Command, name string) error {
	ctx := cmd.Context()
	l, fields, newest, err := b.read(ctx, name)
	if err != nil {
		return err
	}
	readAt := time.Now()
	confirms := !b.yes && b.token == 0
	show := cmd.OutOrStdout()
	if confirms || b.asJSON {
		show = cmd.ErrOrStderr()
	}
	if _, err := io.WriteString(show, describeHolders(name, l, fields)); err != nil {
		return err
	}
	l.Token = max(l.Token, l.NewestVote(), newest)
	if b.token != 0 && b.token != l.Token {
		return exit.Error{Status: exitChanged, Err: fmt.Errorf("not broken: %s has token %s, not %d", printable.Name(name), tokenText(l.Token), b.token)}
	}
	if confirms {
		if err := confirmBreak(cmd, name, l); err != nil {
			return err
		}
	}
	delayMax := max(0, l.DelayLeft-time.Since(readAt)) + delaySlack
	args := []any{"eval", breakScript, 1, name, l.Token, l.Mode, l.Owner, delayMax.Milliseconds()}
	result, err := b.Node.Do(ctx, append(args, fields...)...) // Conn would retry, and report its own break as a free lock
	switch {
	case err != nil:
		return fmt.Errorf("%w; redfence explain shows whether the lock was broken", err)
	case result == int64(0):
		return errFree(name)
	case result != int64(1):
		return exit.Error{Status: exitChanged, Err: fmt.Errorf("not broken: the holders of %s have changed; run the command again to see them", printable.Name(name))}
	}
	return terminal.WriteResult(cmd.OutOrStdout(), b.asJSON, l.fields, "Broke "+printable.Name(name)+".\n"+b.wakeAdvice(ctx, name))
}

// wakeAdvice says how to wake the waiters that sleep on a broken lock, if there are any.
func (b *breaker) wakeAdvice(ctx context.Context, name string) (text string) {
	x := &explanation{name: name, node: &b.Node}
	x.readContention(ctx, &b.Conn)
	for _, do := range x.wakeRemedies() {
		text += do.effect + "\n  " + do.command + "\n"
	}
	return text
}

// read returns a lock. For a collection it also returns the members, and the token of the newest one. It returns
// an error if the name is free or not a lock.
func (b *breaker) read(ctx context.Context, name string) (l *lock, fields []any, newest int64, err error) {
	v, err := b.Do(ctx, "lock.info", name)
	if err != nil {
		return nil, nil, 0, err
	}
	l = parseLock(v)
	switch {
	case l == nil:
		return nil, nil, 0, errFree(name)
	case l.State() == model.Value:
		return nil, nil, 0, fmt.Errorf("%s is a %s, not a lock that Redfence recognizes: see redfence explain", printable.Name(name), l.typeName())
	case l.HasMembers():
		v, err = b.Do(ctx, "eval", readScript, 1, name, l.Type)
		if result, ok := v.([]any); ok && len(result) == 2 {
			fields, _ = result[0].([]any)
			newest, _ = result[1].(int64)
		}
	}
	return l, fields, newest, err
}

func errFree(name string) error {
	return exit.Error{Status: exitFree, Err: fmt.Errorf("nothing to break: %s is free", printable.Name(name))}
}

// describeHolders returns the part of redfence explain that describes the holders of a lock. fields are the members of a collection.
func describeHolders(name string, l *lock, fields []any) string {
	if fields != nil {
		l.Members = nil
	}
	for _, field := range fields[:min(len(fields), clientsShort)] {
		l.Members = append(l.Members, operator.Value(field).Str)
	}
	x := &explanation{name: name, lock: l, now: time.Now(), short: true}
	text := x.headline() + x.holders()
	if more := len(fields) - clientsShort; more > 0 {
		text += fmt.Sprintf("  and %s more\n", terminal.Count(int64(more)))
	}
	return text
}

// confirmBreak asks on the terminal whether to break a lock, and returns an error unless the answer is yes.
func confirmBreak(cmd *cobra.Command, name string, l *lock) error {
	if !terminal.IsInteractive(cmd.InOrStdin()) {
		if l.Token == 0 {
			return exit.Usagef("not broken: without a terminal, confirm with --yes")
		}
		return exit.Usagef("not broken: without a terminal, confirm with --token %d or --yes", l.Token)
	}
	question := "Break " + printable.Name(name)
	if l.Holding > 1 {
		question += " for all " + terminal.Plural(l.Holding, "holder")
	}
	if _, err := io.WriteString(cmd.ErrOrStderr(), question+"? [y/N] "); err != nil {
		return err
	}
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // the end of the input means no
	answer = strings.ToLower(strings.TrimSpace(answer))
	if answer != "y" && answer != "yes" {
		return errors.New("not broken: the answer was not yes")
	}
	return nil
}
