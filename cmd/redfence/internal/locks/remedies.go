package locks

import (
	"slices"
	"strings"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/internal/model"
	"github.com/redfence/redfence/server/printable"
)

// remedy is a command that explain suggests. It may be pasted much later, and must not remove more than the lock that was shown.
type remedy struct{ key, effect, command string }

func (x *explanation) remedies() []remedy {
	switch x.state() {
	case model.Held, model.Undecided:
		return []remedy{
			{"ask", "Ask the holder to release it. Its client must listen for that, as with WithAsk or redfence run --on-ask:", x.redisCommand("LOCK.ASK")},
			x.breakRemedy(x.breakScope() + " Make sure that every holder has stopped, unless the resource rejects stale fencing tokens:"),
		}
	case model.Reserved:
		return []remedy{x.breakRemedy("Offer it to the next client:")}
	case model.Delayed:
		return []remedy{x.breakRemedy("End the delay, if the former holder has certainly stopped:")}
	case model.Value:
		return x.valueRemedies()
	}
	return nil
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

// redisCommand returns the shell line that sends a command, with the name as its first argument. redis-cli decodes bytes that can't be typed.
func (x *explanation) redisCommand(command string) string {
	cli, name, words := x.node.RedisCLI(), printable.Name(x.name), strings.Fields(command)
	if name != x.name {
		cli = append(cli, "--quoted-input")
	}
	return terminal.ShellLine(slices.Concat(cli, slices.Insert(words, 1, name)))
}
