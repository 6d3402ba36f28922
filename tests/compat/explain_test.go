package compat_test

import (
	"context"
	"encoding/json"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/tests/internal/process"
	"github.com/redfence/redfence/tests/internal/relay"
)

var pttlRequest = regexp.MustCompile(`(?i)\$4\r\npttl\r\n\$\d+\r\n(.+)\r\n`)

// TestExplain runs redfence explain while each library holds the lock of the case acquire.
func TestExplain(t *testing.T) {
	const explained = "one node|" + mainTopologies
	chains, rows := prepareAll(t), 0
	for _, top := range topologies {
		if top.proxied || !top.wanted() || !top.matches(explained) {
			continue
		}
		t.Run(top.name, func(t *testing.T) {
			addresses := top.start(t)
			for _, chain := range chains {
				for _, l := range chain.selected(top) {
					rows++
					t.Run(l.Name, func(t *testing.T) {
						t.Parallel()
						explainHeld(t, l, addresses, chain.run)
					})
				}
			}
		})
	}
	if rows == 0 {
		t.Skipf("NOT RUN: redfence explain, since no library is selected in the topologies %q", explained)
	}
}

func explainHeld(t *testing.T, l *library, addresses string, run runner) {
	if l.Name == "portalocker" {
		t.Skip("its lock is a subscription, and has no key")
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(addresses, "redis://"), ",")
	ctx, cancel := context.WithTimeout(t.Context(), programLimit)
	keys := make(chan string)
	proxy := relay.Start(t, first, func() (request, reply relay.Hook) {
		return func(data []byte) relay.Action {
			if m := pttlRequest.FindSubmatch(data); m != nil {
				select {
				case keys <- string(m[1]):
				case <-ctx.Done():
				}
				return relay.Discard // the program waits, and keeps the lock
			}
			return relay.Forward
		}, nil
	})
	var program sync.WaitGroup
	defer program.Wait()
	defer cancel()
	program.Go(func() {
		defer cancel()
		_ = runWithin(ctx, run(l.Name, strings.Replace(addresses, first, proxy.Addr(), 1), namePrefix+l.slug())) // it is killed
	})
	select {
	case <-ctx.Done():
		t.Error("the program sent no PTTL")
	case key := <-keys:
		out, err := exec.CommandContext(t.Context(), process.Binary(t), "explain", "--json", "--addr", first, key).CombinedOutput()
		var got struct{ State model.State }
		if err != nil || json.Unmarshal(out, &got) != nil || got.State != model.Held {
			t.Errorf("want the state held, got %v: %s", err, out)
		}
	}
}
