package io.github.redfence;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisURI;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The connections of one Locks: a main one for all commands, and some for waits. Any thread may call the methods that aren't private.
 * All else runs on one thread, the loop, which never blocks. The threads are daemons, and end when idle.
 */
final class Driver {
    private static final long TICK = 250;
    private static final long MAIN_IDLE_MAX = 30_000;
    /** Of threads, and of the connections for waits. A new connection for each wait would use up the local ports under contention. */
    private static final long SPARE_IDLE_MAX = 1_000;
    /** No connection is opened for a wait this long after one has failed. */
    private static final long DIAL_PAUSE = 1_000;

    /** Runs what may block: dialing, logging, and the application's callbacks. */
    final Executor pool =
        new ThreadPoolExecutor(0, Integer.MAX_VALUE, SPARE_IDLE_MAX, TimeUnit.MILLISECONDS, new SynchronousQueue<>(), Driver::daemon);
    /** They keep the main connection open, and end when the driver closes. */
    final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    volatile boolean closed;
    private final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(1, Driver::daemon);
    private final Dialer dialer;
    private final Nodes nodes;
    private final Deque<NodeConnection> connections = new ArrayDeque<>();
    private final Deque<NodeConnection> spare = new ArrayDeque<>();
    private NodeConnection main;
    private CompletableFuture<NodeConnection> opening = CompletableFuture.completedFuture(null);
    private long nextMainDial;
    private long nextWaitDial;
    private boolean ticking;
    private boolean failing;

    Driver(AbstractRedisClient client) {
        nodes = new Nodes(client);
        dialer = new Dialer(client);
        loop.setRemoveOnCancelPolicy(true);
        loop.setKeepAliveTime(SPARE_IDLE_MAX, TimeUnit.MILLISECONDS);
        loop.allowCoreThreadTimeOut(true);
    }

    Future<?> after(long delay, Runnable task) {
        return loop.schedule(task, delay, TimeUnit.MILLISECONDS);
    }

    CompletableFuture<Void> pause(long delay) {
        return CompletableFuture.runAsync(() -> { }, task -> after(delay, task));
    }

    /** Sends a command that doesn't block. */
    CompletableFuture<List<Object>> call(Object... command) {
        return CompletableFuture.supplyAsync(() -> connect().thenCompose(open -> open.call(0, command)).whenComplete(this::log), loop)
            .thenCompose(Function.identity());
    }

    /** Sends a command that blocks, or fails if there is no connection for it. Cancelling the result closes the connection. */
    CompletableFuture<List<Object>> block(long blockTime, Object... command) {
        var result = new CompletableFuture<List<Object>>();
        loop.execute(() -> {
            NodeConnection connection = borrow();
            if (connection == null) {
                result.cancel(false);
                return;
            }
            connection.call(blockTime, command).whenComplete((reply, error) -> {
                if (error != null) {
                    nextWaitDial = Time.now() + DIAL_PAUSE;
                    result.completeExceptionally(error);
                } else if (result.complete(reply)) {
                    spare.push(connection);
                }
            });
            result.exceptionallyAsync(error -> {
                connection.close();
                return null;
            }, loop);
        });
        return result;
    }

    /** Closes the connections before their client, since Lettuce would otherwise log errors. */
    Future<Void> close() {
        closed = true;
        leases.forEach(lease -> lease.end(Lease.End.CLOSED));
        return CompletableFuture.supplyAsync(() -> {
            List.copyOf(connections).forEach(NodeConnection::close);
            var gone = connections.stream().map(connection -> connection.gone).toArray(CompletableFuture<?>[]::new);
            connections.clear();
            return CompletableFuture.allOf(gone).thenCompose(none -> dialer.close());
        }, loop).thenCompose(Function.identity());
    }

    private void requireOpen() {
        if (closed || dialer.isShutDown()) {
            throw new LockException(Lease.End.CLOSED.text, null);
        }
    }

    private CompletableFuture<NodeConnection> connect() {
        requireOpen();
        if (opening.isDone() && (main == null || main.error() != null)) {
            if (main != null && main.failedCommands()) {
                nodes.avoid(main.node);
                makeRoom(main.error());
            }
            main = null;
            opening = pause(nextMainDial - Time.now()).thenCompose(none -> {
                nextMainDial = Time.now() + Time.RETRY_PAUSE;
                return nodes.choose(seed -> dial(seed, false));
            }).thenApply(node -> dial(node, true)).whenComplete((connection, error) -> {
                main = connection;
                makeRoom(error);
            });
        }
        return opening;
    }

    /** Closes the connection of the newest wait if there was no room for the main connection. */
    private void makeRoom(Throwable error) {
        if (Errors.tooManyConnections(error)) {
            connections.stream().filter(connection -> connection.error() == null).findFirst().ifPresent(NodeConnection::close);
        }
    }

    /** Returns a connection for a wait, or null. The main connection must be open, so that no wait takes its part of a quota. */
    private NodeConnection borrow() {
        if (main == null || main.error() != null) {
            return null;
        }
        while (!spare.isEmpty()) {
            NodeConnection connection = spare.pop();
            if (connection.error() == null && connection.node == main.node) {
                return connection;
            }
            connection.close();
        }
        return Time.now() < nextWaitDial ? null : dial(main.node, true);
    }

    private NodeConnection dial(RedisURI node, boolean named) {
        var dialing = CompletableFuture.runAsync(this::requireOpen, Runnable::run)
            .thenComposeAsync(none -> dialer.dial(node, named), pool);
        connections.push(new NodeConnection(node, dialing, loop));
        if (!ticking) {
            ticking = true;
            after(TICK, this::tick);
        }
        return connections.peek();
    }

    private void tick() {
        if (!closed && dialer.isShutDown()) {
            close();
        }
        if (main != null && leases.isEmpty() && main.idle() > MAIN_IDLE_MAX) {
            main.close();
            main = null;
        }
        spare.stream().filter(connection -> connection.idle() > SPARE_IDLE_MAX).forEach(NodeConnection::close);
        List.copyOf(connections).forEach(connection -> connection.tick(TICK));
        connections.removeIf(connection -> connection.gone.isDone());
        spare.retainAll(connections);
        ticking = !connections.isEmpty() || !leases.isEmpty();
        if (ticking) {
            after(TICK, this::tick);
        }
    }

    /** Logs the start and the end of an outage, which an unlimited wait would otherwise hide. */
    private void log(List<Object> reply, Throwable error) {
        if (error == null && failing) {
            failing = false;
            pool.execute(() -> Errors.logger().info("reconnected to Redfence"));
        } else if (error != null && !failing && !closed && Errors.nodeFault(error) && Errors.retryable(error)) {
            failing = true;
            pool.execute(() -> Errors.logger().warn("connection to Redfence failed, retrying: " + Errors.message(error)));
        }
    }

    private static Thread daemon(Runnable task) {
        var thread = new Thread(null, task, "redfence", 0, false);
        thread.setDaemon(true);
        return thread;
    }
}
