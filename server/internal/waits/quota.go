package waits

import "sync"

// Quota counts the waits of each user on one node. Its zero value is ready, and it is safe for concurrent use.
type Quota struct {
	mu    sync.Mutex
	users map[string]usage
}

type usage struct{ waits, bytes int64 }

// add changes the usage of a user. It returns false, and changes nothing, if that would exceed a limit.
func (q *Quota) add(user string, waits, bytes int64) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	u := usage{q.users[user].waits + waits, q.users[user].bytes + bytes}
	switch {
	case u.waits > UserMax || u.bytes > UserBytesMax:
		return false
	case u == usage{}:
		delete(q.users, user)
	case q.users == nil:
		q.users = map[string]usage{user: u}
	default:
		q.users[user] = u
	}
	return true
}
