package compat_test

import (
	"crypto/md5"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/internal/process"
)

const (
	// lateRelease ends the name of the second lock of the case expiry, which its former holder only releases.
	lateRelease  = "expiry-release"
	observerUser = "observer"
	allRecords   = 10000 // the highest COUNT
)

// observer reads what the cluster has recorded about a library's run.
type observer struct {
	options redis.Options
	began   time.Time
}

func defineObserver(t *testing.T, n *process.Node) {
	setUser(t, n, observerUser, []any{"on", ">" + userPassword, "%R~*", "+lock.history", "+lock.contention"})
}

// newObserver returns an observer at the first address without TLS. Call it before the run.
func newObserver(t *testing.T, top topology, addresses string) observer {
	first, _, _ := strings.Cut(addresses[strings.Index(addresses, "redis://"):], ",")
	u, err := url.Parse(first)
	if err != nil {
		t.Error(err)
		return observer{}
	}
	o := observer{redis.Options{Addr: u.Host, Protocol: 2, ReadTimeout: process.Wait}, time.Now()}
	if top.restricted || top.finds != "" {
		o.options.Username, o.options.Password = observerUser, userPassword
	}
	return o
}

// check compares the records with what the cases did.
func (o observer) check(r *report) {
	client := redis.NewClient(&o.options)
	defer client.Close()
	ask := func(command string) reply.Value {
		v, err := client.Do(r.t.Context(), command, "COUNT", allRecords).Result()
		if err != nil {
			r.fail("%s: %v", command, err)
		}
		return replyOf(v)
	}
	// Refusals are kept for about a minute.
	if locks := model.ParseContention(ask("LOCK.CONTENTION")); time.Since(o.began) < 45*time.Second {
		r.checkContention(locks)
	} else {
		r.t.Logf("NOT RUN: the check of LOCK.CONTENTION for %s, since its program took over 45 s", r.library.Name)
	}
	r.checkHistory(model.ParseHistory(ask("LOCK.HISTORY")))
}

func (r *report) checkContention(locks []model.Contention) {
	l, seen := r.library, false
	for _, c := range locks {
		seen = seen || l.uses(c.Name, "contended") && c.Refusals > 0
		if c.Name != sharedKey && l.uses(c.Name, "acquire", "extend") {
			r.fail("false contention: %+v", c)
		}
	}
	// With a seat down, a library may give up before a majority has refused.
	if l.None["contended"] == "" && !r.top.dead && seen == unseenRefusals.has(l, r.top) {
		r.fail("LOCK.CONTENTION has the refused acquire: %t; unseenRefusals says otherwise", seen)
	}
}

func (r *report) checkHistory(h model.History) {
	l, released := r.library, map[string]int{}
	// rueidislock repeats its last PEXPIREAT after each invalidation. That races with the expiry, and ends its use of the lock.
	racing := strings.HasPrefix(l.Name, "rueidislock")
	for _, x := range h.Incidents {
		if x.Event == model.Expire {
			continue
		}
		// A key of no case, such as a library's index, fails every library.
		if !l.owns(x.Name) && slices.ContainsFunc(allLibraries(), func(other *library) bool { return other.owns(x.Name) }) {
			continue
		}
		switch {
		case x.Event == model.Overrun && l.uses(x.Name, lateRelease):
			released[x.Name]++
			if released[x.Name] > 1 || x.Holder == nil || x.Next == nil && !racing {
				r.fail("want one overrun with both clients; number %d is %+v", released[x.Name], x)
			}
		case x.Event == model.Overrun && l.uses(x.Name, "expiry") && l.None["extend"] == "":
		case x.Event == model.Overrun && l.uses(x.Name, tokenCase) && l.lateInTokenCase():
		case x.Event == model.Delete && l.uses(x.Name, "foreign") && x.Holder != nil && x.By != nil && x.Holder.Name != x.By.Name:
			// The case deletes the key through a client without the library's client name.
		default:
			r.fail("false %s: %+v, holder %+v, by %+v", x.Event, x, x.Holder, x.By)
		}
	}
	if seen := len(released) > 0; seen == unseenReleases.has(l, r.top) && !racing {
		records := slices.DeleteFunc(h.Incidents, func(x model.Incident) bool { return !l.uses(x.Name, lateRelease) })
		r.fail("LOCK.HISTORY has the late release: %t; unseenReleases says otherwise\n%+v", seen, records)
	}
}

// lateInTokenCase reports whether the former holder can really be late in the case token, which cuts its lease.
func (l *library) lateInTokenCase() bool {
	return l.Name == "Redisson RLock, watchdog" || // its next renewal comes if the program runs long enough
		slices.Contains([]string{
			"spring-registry", "shedlock-spring", "shedlock-lettuce", "ioredis-lock", "sherlock", // the code confirms ownership by an extension
			"symfony-php-redis", "symfony-predis", // the destructor tries to release
		}, l.TokenCode)
}

// sharedKey is the key of every lock of php-lock/lock 3 on seats.
const sharedKey = "distributed"

// owns reports whether the key belongs to any of the library's cases.
func (l *library) owns(key string) bool { return l.uses(key, cases...) || l.uses(key, lateRelease) }

// uses reports whether the key belongs to one of the cases. Libraries add prefixes and suffixes to a name, or hash it.
func (l *library) uses(key string, cases ...string) bool {
	return key == sharedKey && l.Name == "php-lock/lock 3" || slices.ContainsFunc(cases, func(c string) bool {
		name := namePrefix + l.slug() + ":" + c
		return strings.Contains(key, name) || strings.Contains(key, fmt.Sprintf("%x", md5.Sum([]byte(name))))
	})
}

// replyOf converts a RESP2 reply of go-redis.
func replyOf(v any) reply.Value {
	switch v := v.(type) {
	case string:
		return reply.String(v)
	case int64:
		return reply.Integer(v)
	case []any:
		var elems []reply.Value
		for _, e := range v {
			elems = append(elems, replyOf(e))
		}
		return reply.List(elems...)
	}
	return reply.Null
}
