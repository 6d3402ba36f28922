package fsm

import (
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/internal/command"
	"github.com/redfence/redfence/fsm/internal/glob"
	"github.com/redfence/redfence/fsm/internal/number"
	"github.com/redfence/redfence/fsm/reply"
)

// The description and the syntax of commands, for the front end. Package command documents the fields and the flags.
type (
	Spec  = command.Spec  // one row of the command table
	Flags = command.Flags // the properties of a command
	Where = command.Where // the part of a node that executes a command
)

// The flags of commands.
const (
	Write        = command.Write
	Read         = command.Read
	DenyOOM      = command.DenyOOM
	NoScript     = command.NoScript
	NoMulti      = command.NoMulti
	NoAuth       = command.NoAuth
	Blocking     = command.Blocking
	PubSub       = command.PubSub
	Admin        = command.Admin
	Fast         = command.Fast
	Loading      = command.Loading
	MayReplicate = command.MayReplicate
	MovableKeys  = command.MovableKeys
	Script       = command.Script
	Walks        = command.Walks
)

// The values of Where.
const (
	Machine = command.StateMachine
	Edge    = command.FrontEnd
	Absent  = command.Absent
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

// IsSentinelChannel reports whether a channel is one of Redis Sentinel's.
func IsSentinelChannel(name string) bool { return command.IsSentinelChannel(name) }

// MayListen reports whether a user may be subscribed to a channel or a pattern, by whichever command.
func MayListen(u *acl.User, ch acl.Channel) bool { return command.MayListen(u, ch) }

// Match reports whether s matches a glob pattern exactly as Redis matches keys and channels: * any string, ? one byte, [a-z] and [^a]
// classes, \ escapes the next byte. It works on bytes. A pattern that needs more than MatchStepsMax steps doesn't match.
func Match(pattern, s string) bool { return glob.Match(pattern, s) }

// MatchWithin is Match with another bound, for a caller that blocks other goroutines meanwhile.
func MatchWithin(pattern, s string, steps int) bool { return glob.MatchCounted(pattern, s, &steps) }

// ParseInt parses a decimal integer as strictly as Redis does: no blank, no plus sign, no leading zero, no "-0".
func ParseInt(s string) (int64, bool) { return number.ParseInt(s) }
