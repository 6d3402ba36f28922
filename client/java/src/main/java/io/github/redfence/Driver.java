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
import java.util.concurrent.Semaphore;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;

/**
 * The connections of one Locks: a main one, and some for blocking waits. Any thread may call the methods that aren't private.
 * All else runs on one thread, the loop, which never blocks. The threads are daemons, and end when idle.
 */
final class Driver {
    private static final long TICK = 250;
    private static final long MAIN_IDLE_MAX = 30_000;
    /** Of threads, and of the connections for waits. A new connection for each wait would use up the local ports under contention. */
    private static final long SPARE_IDLE_MAX = 1_000;

    /** Runs what may block: dialing, logging, and the application's callbacks. */
    final Executor pool =
        new ThreadPoolExecutor(0, Integer.MAX_VALUE, SPARE_IDLE_MAX, TimeUnit.MILLISECONDS, new SynchronousQueue<>(), Driver::daemon);
    /** They keep the main connection open, and end when the driver closes. */
    final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    /** These limit the acquire commands that a renewal can find ahead of it. Those for reserved locks don't queue behind the others. */
    final Semaphore joins = new Semaphore(64, true);
    final Semaphore handovers = new Semaphore(64, true);
    volatile boolean closed;
    private final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(1, Driver::daemon);
    private final Dialer dialer;
    private final Nodes nodes;
    private final Deque<NodeConnection> connections = new ArrayDeque<>();
    private NodeConnection main;
    private CompletableFuture<?> opening = CompletableFuture.completedFuture(null);
    private long nextMainDial;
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
        return onMain(connection -> connection.call(0, command));
    }

    /** Runs send on the loop with the main connection, in the order of the calls. */
    CompletableFuture<List<Object>> onMain(Function<NodeConnection, CompletableFuture<List<Object>>> send) {
        return CompletableFuture.supplyAsync(() -> {
            var sent = connect().thenApply(none -> send.apply(main));
            opening = sent;
            return sent.thenCompose(Function.identity()).whenComplete(this::log);
        }, loop).thenCompose(Function.identity());
    }

    /** Sends a command that blocks, if the main connection is open and can't carry waits. Cancelling the result closes its connection. */
    CompletableFuture<List<Object>> block(long blockTime, Object... command) {
        var result = new CompletableFuture<List<Object>>();
        loop.execute(() -> {
            if (main == null || main.error() != null || !main.blockingOnly) {
                result.cancel(false);
                return;
            }
            NodeConnection connection = connections.stream().filter(each -> each != main && each.error() == null && each.idle() >= 0)
                .findFirst().orElseGet(() -> dial(main.node, true));
            connection.call(blockTime, command).thenApply(result::complete).exceptionally(result::completeExceptionally);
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

    private CompletableFuture<?> connect() {
        requireOpen();
        if (opening.isDone() && (main == null || main.error() != null)) {
            if (main != null && main.failedCommands()) {
                nodes.avoid(main.node);
            }
            List.copyOf(connections).forEach(NodeConnection::close); // blocking waits must not use up a quota
            main = null;
            opening = pause(nextMainDial - Time.now()).thenCompose(none -> {
                nextMainDial = Time.now() + Time.RETRY_PAUSE;
                return nodes.choose(seed -> dial(seed, false));
            }).thenAccept(node -> main = dial(node, true));
        }
        return opening;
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
        long mainMax = leases.isEmpty() ? MAIN_IDLE_MAX : Time.FOREVER;
        connections.stream().filter(each -> each.idle() > (each == main ? mainMax : SPARE_IDLE_MAX)).forEach(NodeConnection::close);
        List.copyOf(connections).forEach(connection -> connection.tick(TICK));
        connections.removeIf(connection -> connection.gone.isDone());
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
