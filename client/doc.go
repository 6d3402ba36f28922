// Package client provides distributed locks, leader election, barriers and latches on a
// Redfence cluster. It connects to the cluster's Redis port.
//
// Start with [New], or with [Open] for TLS and other [Options]. [Client.Mutex] names a lock,
// and [Mutex.Do] holds it while a function runs:
//
//	c, err := client.New("10.0.0.1:6379", "10.0.0.2:6379", "10.0.0.3:6379")
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//	return c.Mutex("account:7").Do(ctx, func(ctx context.Context, g *client.Grant) error {
//		account := fence.Row{Table: "account", Key: 7, Token: g.Token()}.Track()
//		var balance int64
//		if err := account.Read(ctx, db, "balance", &balance); err != nil {
//			return err
//		}
//		return account.Write(ctx, db, "balance", balance+10)
//	})
//
// # Grants
//
// Acquiring a lock returns a [Grant], which has a fencing token and a lease. The client
// renews the lease in the background until the Grant is unlocked. [Mutex], [RWMutex],
// [Semaphore], [MultiLock], [Election] and [Once] all provide Grants. A [Session] keeps
// many locks under one lease. [Latch] and [Barrier] let processes wait for one another.
//
// # Guarantees
//
//   - Conflicting Grants never overlap, provided that each holder stops when its
//     [Grant.Context] is done and that no client breaks or deletes the lock. The context
//     is canceled before the lease can expire in the cluster: the client counts the lease
//     on a monotonic clock from before it sent the request, and subtracts an allowance
//     for clock drift and a margin.
//   - If a lock is broken, deleted or flushed, or expires early, the next renewal cancels
//     the context. Renewals are a third of the TTL apart.
//   - After a lost reply the client retries with the same owner, on another node if
//     necessary. One call never yields two Grants, and no lock is kept alive without a
//     holder. If a delayed request acquires a lock after its release, the lock expires
//     with its lease, or its session releases it.
//   - Renewal continues until the Grant is unlocked, and stops then.
//
// # Fencing
//
// A paused process can't observe its context, and may resume after another client has
// acquired the lock. To be safe from that, pass [Grant.Token] with every access to the
// protected resource, beginning with the first read, and have the resource reject older
// tokens. Package [github.com/redfence/redfence/client/fence] does this for SQL databases
// and HTTP servers.
//
// # Waiting
//
// Each waiter has its own place in the cluster's queue, which is first come, first served
// across all clients. All waits of a [Client] share one connection. A process that is paused
// when its turn comes loses its places, and its waiters rejoin when it resumes.
//
// At shutdown, cancel the waits before you unlock. Otherwise the release hands the lock to a
// waiter of the same Client. [Client.Close] waits up to 1 s for its Unlock; if the work lasts
// longer, the lock stays for a whole lease.
//
// A waiter leaves the queue 2.5 round trips before its context's deadline, and tries once more.
// It could not take a later reservation, which would only delay the waiters behind it.
//
// Waiters beyond the user's limit of waits poll: after 50 ms at first, later about once a second,
// and less often if there are thousands. A poll succeeds only if no other client waits in the
// cluster's queue. [Options.Logger] gets one warning about this.
//
// # Connections
//
// A Client uses up to 10 connections to a node, whatever the number of waiters and locks: 8 for
// its commands, one for waits, and one for the events of [Latch], [Barrier], [Election.Observe]
// and [WithAsk]. [Client.Do] adds up to 32. Commands are pipelined
// if their connections are busy, renewals first. If a quota or the limit on open files refuses
// a connection, commands share the open ones and waiters poll.
//
// # One cluster
//
// At its first use, a Client takes a cluster only if more than half of [Options.Addresses] lead to
// it or are the advertised addresses of its members. A name counts with each of its IP addresses.
// Until then it uses no node, and asks again at each attempt.
//
// The Client keeps that cluster for life, and ignores the nodes of others. A restored or recovered
// cluster is a new one: calls return [ErrUnreachable] until the program opens a new Client.
//
// # Retries and errors
//
// Every call tries the nodes in turn until one answers or ctx is done. This includes the
// Try methods and [Once.Do], so ctx should have a deadline. A call whose ctx is done
// returns an error that wraps ctx.Err(), and also [ErrUnreachable] if no node was
// available. Use [errors.Is] to test for errors.
//
// A request leaves a node at once if that refuses it. If the node is silent, or has lost
// its quorum, the request moves on after
//
//   - 3 seconds, or a quarter of the TTL if that is less (at least 200 ms);
//   - 6 seconds of failed health checks, if it waits for a lock or an event;
//   - two fifths of the first limit or of the time to ctx's deadline (at least 160 ms),
//     if another node passes a health check meanwhile. For a wait only the deadline counts.
//
// A waiter that moves to another node joins the end of the queue, behind the client's earlier
// waiters for the name. It stays on a node that passes its health checks. Behind a load balancer
// the client can't compare the nodes, so the load balancer must close the connections to a node
// that hangs.
//
// The package reads no environment variables and doesn't panic on any reply. It reports
// failures through errors and [State]. The underlying driver, go-redis, also logs a line
// for each failed connection; [github.com/redis/go-redis/v9.SetLogger] redirects these.
//
// # Concurrency
//
// A [Client] and all values created from it are safe for concurrent use by multiple
// goroutines.
package client

// To read the code, begin with client.go, then lockrequest.go, wait.go, lease.go and retry.go.
