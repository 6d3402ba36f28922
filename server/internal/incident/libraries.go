package incident

import (
	"regexp"
	"strings"
)

// The names by which a node recognizes what some libraries do.

// python-redis-lock waits for the key lock:NAME by BLPOP on lock-signal:NAME.
const signalListPrefix, signalledLockPrefix = "lock-signal:", "lock:"

// IsSignalList reports whether a client that blocks on a list waits for a lock.
func IsSignalList(key string) bool { return strings.HasPrefix(key, signalListPrefix) }

// fairWaiter ends the channel of a fair lock, on which one thread sleeps.
var fairWaiter = regexp.MustCompile(`:[0-9a-f-]{36}:[0-9]+$`)

// locksOfSignal returns the locks for which Redisson's waiters may sleep on a channel, or nil. It puts a name into braces unless that has some.
func locksOfSignal(channel string) []string {
	prefix, name, _ := strings.Cut(channel, ":")
	if prefix != "redisson_lock__channel" && prefix != "redisson_rwlock" {
		return nil
	}
	if !strings.HasSuffix(name, "}") {
		name = fairWaiter.ReplaceAllLiteralString(name, "")
	}
	if strings.HasPrefix(name, "{") && strings.HasSuffix(name, "}") {
		return []string{name[1 : len(name)-1], name}
	}
	return []string{name}
}

// IsProbe reports whether a key is the one that Symfony sets for 1 ms to learn what the server supports. It is no lock.
func IsProbe(key string) bool { return strings.HasSuffix(key, "symfony_check_support_time") }
