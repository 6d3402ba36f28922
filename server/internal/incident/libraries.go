package incident

import (
	"strings"
)

// The names by which a node recognizes what some libraries do.

// python-redis-lock waits for the key lock:NAME by BLPOP on lock-signal:NAME.
const signalListPrefix, signalledLockPrefix = "lock-signal:", "lock:"

// IsSignalList reports whether a client that blocks on a list waits for a lock.
func IsSignalList(key string) bool { return strings.HasPrefix(key, signalListPrefix) }

// locksOfSignal returns the locks for which Redisson's waiters may sleep on a channel, or nil. It puts a name into braces unless that has
// some, and a fair lock adds the waiter.
func locksOfSignal(channel string) []string {
	prefix, name, _ := strings.Cut(channel, ":")
	if prefix != "redisson_lock__channel" && prefix != "redisson_rwlock" {
		return nil
	}
	if braced, ok := strings.CutPrefix(name, "{"); ok {
		inner, rest, _ := strings.Cut(braced, "}")
		if rest == "" {
			return []string{inner, name}
		}
		return []string{name, inner}
	}
	return []string{name}
}

// IsProbe reports whether a key is the one that Symfony sets for 1 ms to learn what the server supports. It is no lock.
func IsProbe(key string) bool { return strings.HasSuffix(key, "symfony_check_support_time") }
