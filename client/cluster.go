package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/internal/onecluster"
)

// choice is the client's cluster, by the rule of package onecluster. Each new connection reports its node's cluster, and is used only if
// that is the chosen one.
type choice struct {
	mu sync.Mutex
	// cluster is "" until it is chosen, and then never changes.
	cluster string
	// running is the survey in progress, or nil.
	running *survey
	// undecided says why the answers so far allow no choice.
	undecided error

	warned sync.Once
}

// survey asks all addresses for their cluster. Its result is valid once done is closed.
type survey struct {
	done    chan struct{}
	cluster string
	err     error
}

// clusterError refuses a node that isn't known to be of the client's cluster. It wraps nothing, since the driver unwraps the errors of a
// handshake.
type clusterError string

func (e clusterError) Error() string { return string(e) }

// addTo adds e to an error that wraps ErrUnreachable, unless e is "" or that has it.
func (e clusterError) addTo(err error) error {
	if e == "" || !errors.Is(err, ErrUnreachable) || errors.Is(err, e) {
		return err
	}
	return fmt.Errorf("%w; %w", err, e)
}

// answerOf returns what a reply to HELLO says about the node's cluster. ok is false if the server doesn't report one at all.
func (n *node) answerOf(hello *redis.Cmd) (a onecluster.Answer, ok bool) {
	fields, _ := hello.Val().(map[any]any)
	cluster, ok := fields["redfence_cluster"].(string)
	members, _ := fields["redfence_addresses"].(string)
	return onecluster.Answer{Addr: n.addr, Cluster: cluster, Members: strings.Fields(members)}, ok
}

// checkCluster returns an error unless a node's answer names the client's cluster. It chooses that if necessary.
func (c *Client) checkCluster(ctx context.Context, a onecluster.Answer) error {
	if a.Cluster == "" {
		return clusterError(a.Addr + " has no cluster yet")
	}
	if c.chosen() == "" {
		if _, err := c.awaitSurvey(ctx, a); err != nil {
			return clusterError(err.Error())
		}
	}
	own := c.chosen()
	if a.Cluster == own {
		return nil
	}
	c.choice.warned.Do(func() {
		log := cmp.Or(c.opt.Logger, slog.Default())
		log.Warn("redfence: ignoring a node of another cluster", "address", a.Addr, "its_cluster", a.Cluster, "cluster", own)
	})
	const text = "%s belongs to cluster %s, not to %s: if that was restored or replaced, restart the program"
	return clusterError(fmt.Sprintf(text, a.Addr, a.Cluster, own))
}

// checkRefusedLogin returns a node's refusal of the login, or a clusterError if the client's cluster accepts that login. A node of
// another cluster has other users, and doesn't report its cluster without a login.
func (c *Client) checkRefusedLogin(ctx context.Context, n *node, refusal error) error {
	accepting, err := c.awaitSurvey(ctx, onecluster.Answer{Addr: n.addr})
	if err != nil || accepting != c.chosen() {
		return refusal
	}
	return clusterError(fmt.Sprintf("%s refuses a login that cluster %s accepts: %v", n.addr, accepting, refusal))
}

func (c *Client) chosen() string {
	c.choice.mu.Lock()
	defer c.choice.mu.Unlock()
	return c.choice.cluster
}

// awaitSurvey returns the result of the survey in progress, or of a new one that begins with a known answer. The first survey with a
// result chooses the client's cluster. A survey outlasts ctx, so that callers with short deadlines get a cluster too.
func (c *Client) awaitSurvey(ctx context.Context, known onecluster.Answer) (string, error) {
	h := &c.choice
	h.mu.Lock()
	if h.running == nil {
		h.running = &survey{done: make(chan struct{})}
		go func(s *survey) {
			s.cluster, s.err = c.nodes.survey(known)
			h.mu.Lock()
			defer h.mu.Unlock()
			h.cluster, h.running = cmp.Or(h.cluster, s.cluster), nil
			close(s.done)
		}(h.running)
	}
	s := h.running
	h.mu.Unlock()
	select {
	case <-s.done:
		return s.cluster, s.err
	case <-ctx.Done():
		h.mu.Lock()
		defer h.mu.Unlock()
		return "", cmp.Or(h.undecided, ctx.Err())
	}
}

// survey asks the other addresses until onecluster.Choose has a result, or no answer can come any more.
func (l *nodeList) survey(known onecluster.Answer) (string, error) {
	ctx, cancel := context.WithTimeout(l.c.life, surveyMax)
	defer cancel()
	answers := map[string]onecluster.Answer{known.Addr: known}
	arrived := make(chan onecluster.Answer)
	for answered := 1; ; {
		entries, lookedUp := l.answersByEntry(ctx, answers, arrived)
		cluster, err := onecluster.Choose(entries)
		complete := answered == len(answers) && lookedUp == nil
		if err == nil || complete || ctx.Err() != nil {
			return cluster, err
		}
		l.c.choice.mu.Lock()
		l.c.choice.undecided = err
		l.c.choice.mu.Unlock()
		select {
		case a := <-arrived:
			answers[a.Addr] = a
			answered++
		case <-lookedUp:
		case <-ctx.Done():
		}
	}
}

// answersByEntry returns the input of onecluster.Choose. It asks each node that answers lacks, and adds it there as silent. lookedUp is
// closed when a lookup ends, or is nil unless a name waits for its first addresses.
func (l *nodeList) answersByEntry(ctx context.Context, answers map[string]onecluster.Answer, arrived chan<- onecluster.Answer,
) (entries []onecluster.Entry, lookedUp <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, e := range l.entries {
		listed := onecluster.Entry{Name: l.c.opt.Addresses[i]}
		for _, n := range e.nodes {
			if _, asked := answers[n.addr]; !asked {
				answers[n.addr] = onecluster.Answer{Addr: n.addr}
				go n.askCluster(ctx, arrived)
			}
			listed.Answers = append(listed.Answers, answers[n.addr])
		}
		if e.looking && len(e.nodes) == 0 {
			lookedUp = l.changed
		}
		entries = append(entries, listed)
	}
	return entries, lookedUp
}

// askCluster sends the node's answer to arrived, unless ctx is done first. It uses a connection of its own.
func (n *node) askCluster(ctx context.Context, arrived chan<- onecluster.Answer) {
	o := n.options(1)
	o.OnConnect, o.DB = nil, 0
	r := redis.NewClient(o)
	defer r.Close()
	a, _ := n.answerOf(r.Do(ctx, "HELLO"))
	select {
	case arrived <- a:
	case <-ctx.Done():
	}
}
