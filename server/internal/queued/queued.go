// Package queued tells the caller of a backend when its commands have their place in the node's queue. From then on, later commands with
// one of their keys run after them.
package queued

import "context"

type key struct{}

// Notify returns a context whose commands call f once they are queued. f may be called more than once, or never, and must return soon.
func Notify(ctx context.Context, f func()) context.Context { return context.WithValue(ctx, key{}, f) }

// Report is called by the backend when it has queued the commands of ctx.
func Report(ctx context.Context) {
	if f, ok := ctx.Value(key{}).(func()); ok {
		f()
	}
}
