package command

import (
	"strings"

	"github.com/redfence/redfence/fsm/internal/ascii"
	"github.com/redfence/redfence/fsm/reply"
)

// UnknownInScript is the error that a script gets for an unknown command.
const UnknownInScript = "ERR Unknown Redis command called from script"

// shownMax is how many bytes of a client's arguments an error repeats, as in Redis.
const shownMax = 128

// UnknownCommand returns the error for an unknown command.
func UnknownCommand(args []string) reply.Value {
	var shown strings.Builder
	for _, a := range args[1:] {
		if shown.Len() >= shownMax {
			break
		}
		shown.WriteString("'" + Cut(a, shownMax-shown.Len()) + "' ")
	}
	return ErrorLine("ERR unknown command '" + Cut(args[0], shownMax) + "', with args beginning with: " + shown.String())
}

func unknownSubcommand(args []string) reply.Value {
	return ErrorLine("ERR unknown subcommand '" + Cut(args[1], shownMax) + "'. Try " + strings.ToUpper(ascii.Lower(args[0])) + " HELP.")
}

// ErrorLine returns an error that repeats a client's arguments, on one line as in Redis.
func ErrorLine(text string) reply.Value {
	return reply.Err(strings.NewReplacer("\r", " ", "\n", " ").Replace(strings.TrimRight(text, "\r\n")))
}

// Cut returns s up to n bytes or its first NUL, as C prints it.
func Cut(s string, n int) string {
	if i := strings.IndexByte(s, 0); i >= 0 {
		s = s[:i]
	}
	return s[:min(n, len(s))]
}

// WrongArity returns the error for a command with too few or too many arguments.
func WrongArity(name string) reply.Value {
	return reply.Err("ERR wrong number of arguments for '" + strings.ReplaceAll(name, " ", "|") + "' command")
}

// Help returns the reply of a HELP subcommand: a status for each line of text.
func Help(text string) reply.Value {
	lines := strings.Split(text, "\n")
	values := make([]reply.Value, len(lines))
	for i, line := range lines {
		values[i] = reply.Simple(line)
	}
	return reply.List(values...)
}

// InvalidExpire returns the error for a lease time that is out of a command's range.
func InvalidExpire(name string) reply.Value {
	return reply.Err("ERR invalid expire time in '" + name + "' command")
}
