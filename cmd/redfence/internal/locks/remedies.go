package locks

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/printable"
	"github.com/redfence/redfence/server/model"
)

// remedy is a command that explain suggests. It may be pasted much later, and must not remove more than the lock that was shown.
type remedy struct{ key, effect, command string }

func (x *explanation) remedies() []remedy {
	switch x.state() {
	case model.Free:
		return x.wakeRemedies()
	case model.Held, model.Undecided:
		const caution = " Make sure that every holder has stopped, unless the resource rejects stale fencing tokens:"
		return slices.Concat(x.askRemedies(), []remedy{x.breakRemedy(x.breakScope() + caution)}, x.wakeRemedies())
	case model.Reserved:
		return []remedy{x.breakRemedy("Offer it to the next client:")}
	case model.Delayed:
		return []remedy{x.breakRemedy("End the delay, if the former holder has certainly stopped:")}
	case model.Value:
		return x.valueRemedies()
	}
	return nil
}

// askRemedies advises LOCK.ASK if the process of a holder, or a client with its name, watches the lock.
func (x *explanation) askRemedies() []remedy {
	for _, h := range x.lock.Holders {
		isHolder := func(c model.Client) bool {
			return c.Name != "" && c.Name == h.Name || c.Origin.PID != "" && c.Origin.Short() == h.Origin.Short()
		}
		if slices.ContainsFunc(x.contention.Listeners, isHolder) {
			return []remedy{{"ask", "Ask the holder to release it. Its client watches the lock:", x.redisCommand("LOCK.ASK")}}
		}
	}
	return nil
}

// wakeRemedies has a command for each signal on which waiters sleep. Their library sends it with a release, but a break doesn't.
func (x *explanation) wakeRemedies() (list []remedy) {
	var commands []string
	for _, w := range x.contention.Waiters {
		if len(w.Wake) > 2 {
			commands = append(commands, redisLine(x.node, w.Wake))
		}
	}
	if commands == nil {
		return nil
	}
	const effect = "A break wakes no waiter that sleeps: it tries again when its timeout or the lease that it saw ends, if ever. " +
		"Once the lock is free, wake it:"
	return []remedy{{"wake", effect, strings.Join(slices.Compact(slices.Sorted(slices.Values(commands))), "; ")}}
}

// breakScope says what a break removes.
func (x *explanation) breakScope() string {
	switch l := x.lock; {
	case l.HasMembers() || l.Type == "list":
		return "Break it, unless the " + l.typeName() + " also has other locks or data: the whole key is deleted."
	case l.Left < 0 && !l.Native:
		return "Break it, unless it is data or a fencing counter: the key is deleted."
	}
	return "Break it."
}

func (x *explanation) breakRemedy(effect string) remedy {
	command := "break"
	if token := x.lock.BreakToken(); token != 0 {
		command += " --token " + tokenText(token)
	}
	return remedy{"break", effect, commandFor(x.node, command, x.name)}
}

// collectionCommands has the commands that list the parts of a collection and remove one, without the key.
var collectionCommands = map[string]struct{ part, list, remove string }{
	"hash": {"field", "HKEYS", "HDEL FIELD"},
	"set":  {"member", "SMEMBERS", "SREM MEMBER"},
	"zset": {"member", "ZRANGE 0 -1", "ZREM MEMBER"},
	"list": {"element", "LRANGE 0 -1", "LREM 1 ELEMENT"},
}

// valueRemedies never deletes a whole collection. Huey, for example, keeps its locks and the results of its tasks in one hash.
func (x *explanation) valueRemedies() []remedy {
	c, isCollection := collectionCommands[x.lock.Type]
	if !isCollection {
		return []remedy{{"delete", "Delete it, if you are sure that no client uses it:", x.redisCommand("DEL")}}
	}
	return []remedy{
		{"list", "A lock may be only one " + c.part + ", beside other locks or data. List them:", x.redisCommand(c.list)},
		{"remove", "Remove only the lock's " + c.part + ", once its holder has stopped:", x.redisCommand(c.remove)},
	}
}

// redisCommand returns the shell line that sends a command, with the name as its first argument.
func (x *explanation) redisCommand(command string) string {
	return redisLine(x.node, slices.Insert(strings.Fields(command), 1, x.name))
}

// redisLine returns the shell line that sends a command. redis-cli decodes bytes that can't be typed.
func redisLine(node *operator.Target, words []string) string {
	cli, typed := node.RedisCLI(), make([]string, len(words))
	for i, word := range words {
		typed[i] = printable.Name(word)
	}
	if !slices.Equal(typed, words) {
		cli = append(cli, "--quoted-input")
	}
	return terminal.ShellLine(slices.Concat(cli, typed))
}
