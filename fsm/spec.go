package fsm

import (
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// Spec is one row of the command table. [command.Spec] has its fields and methods; Added and Widened are for the state machine only.
type Spec = command.Spec

// Flags describe a command. They are Redis's where Redis has them. See [command.Flags].
type Flags = command.Flags

// The flags of commands.
const (
	Write        = command.Write        // changes the state machine
	Read         = command.Read         // reads the state machine
	DenyOOM      = command.DenyOOM      // refused if it raises the memory above a limit
	NoScript     = command.NoScript     // refused in scripts
	NoMulti      = command.NoMulti      // refused in MULTI
	NoAuth       = command.NoAuth       // allowed before AUTH
	Blocking     = command.Blocking     // may wait
	PubSub       = command.PubSub       // allowed while subscribed under RESP2
	Admin        = command.Admin        // for operators
	Fast         = command.Fast         // O(1) or O(log n)
	Loading      = command.Loading      // answered while the node starts
	MayReplicate = command.MayReplicate // enters the log although it may write no key
	MovableKeys  = command.MovableKeys  // First, Last and Step don't describe its keys
	Script       = command.Script       // runs a script
	Walks        = command.Walks        // visits the whole keyspace
	Pins         = command.Pins         // ties a proxy's connection to its node
	Unrepeatable = command.Unrepeatable // not run in a proxy's second attempt
)

// The values of Spec.Where, which tells which part of a node executes a command.
const (
	StateMachine = command.StateMachine // the state machine: in an entry, or as a read on the leader
	FrontEnd     = command.FrontEnd     // the node that read the command, without the log
	Absent       = command.Absent       // Redis has the command and Redfence doesn't; Spec.Text is the reply
)

// LockChannelPrefix begins the channel of a lock's events, "__lock@<database>__:<name>".
const LockChannelPrefix = command.LockChannelPrefix

var (
	// ACLCommands has the commands that rules of users can name.
	ACLCommands *acl.Commands
	// OwnCategories are the ACL categories that Redis doesn't have.
	OwnCategories = command.OwnCategories
)

// UnknownCommand returns the error for an unknown command.
func UnknownCommand(args []string) reply.Value { return command.UnknownCommand(args) }

// WrongArity returns the error for a command with too few or too many arguments.
func WrongArity(name string) reply.Value { return command.WrongArity(name) }

// LockOfChannel returns the name of the lock whose events a channel has, and false for any other channel.
func LockOfChannel(channel string) (name string, ok bool) { return command.LockOfChannel(channel) }

// MayListen reports whether a user may be subscribed to a channel or a pattern, by whichever command.
func MayListen(u *acl.User, ch acl.Channel) bool { return command.MayListen(u, ch) }

// Match reports whether s matches a glob pattern exactly as Redis matches keys and channels: * any string, ? one byte, [a-z] and [^a]
// classes, \ escapes the next byte. It works on bytes. A pattern that needs more than MatchStepsMax steps doesn't match.
func Match(pattern, s string) bool { return glob.Match(pattern, s) }

// MatchWithin is Match with another bound, for a caller that blocks other goroutines meanwhile.
func MatchWithin(pattern, s string, steps int) bool { return glob.MatchCounted(pattern, s, &steps) }

// MatchCounted is MatchWithin for a caller that needs the cost: it subtracts its steps from *steps.
func MatchCounted(pattern, s string, steps *int) bool { return glob.MatchCounted(pattern, s, steps) }

// ParseInt parses a decimal integer as strictly as Redis does: no blank, no plus sign, no leading zero, no "-0".
func ParseInt(s string) (int64, bool) { return number.ParseInt(s) }
