package io.github.redfence;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
 * The connections of one Locks: a main one, and those of a search. Any thread may call the methods that aren't private.
 * All else runs on one thread, the loop, which never blocks. The threads are daemons, and end when idle.
 */
final class Driver {
    private static final long TICK = 100;
    private static final long MAIN_IDLE_MAX = 30_000;
    private static final long THREAD_IDLE_MAX = 1_000;
    /** After so many failover delays, a silent connection makes room in a full quota. */
    private static final int FULL_DELAYS = 3;
    /** How long a close waits for the releases of unsettled owners. */
    private static final long UNSETTLED_MAX = 1_000;
    /** Completed by the first reply or error in this JVM. Loading the classes for it takes seconds on a small CPU. */
    private static final CompletableFuture<Void> WARM = new CompletableFuture<>();

    /** Runs what may block: dialing, logging, and the application's callbacks. */
    final Executor pool =
        new ThreadPoolExecutor(0, Integer.MAX_VALUE, THREAD_IDLE_MAX, TimeUnit.MILLISECONDS, new SynchronousQueue<>(), Driver::daemon);
    /** They keep the main connection open. Those of running tasks outlive the close of the driver. */
    final Set<Lease> leases = ConcurrentHashMap.newKeySet();
    /** The owners in an acquire, a handover or a release. They may release after a close, which would otherwise leave a whole lease. */
    final Set<Owner> unsettled = ConcurrentHashMap.newKeySet();
    /** These limit the acquire commands that a renewal can find ahead of it. Those for reserved locks don't queue behind the others. */
    final InFlight joins = new InFlight();
    final InFlight handovers = new InFlight();
    final Nodes nodes;
    volatile boolean closed;
    private final ScheduledThreadPoolExecutor loop = new ScheduledThreadPoolExecutor(1, Driver::daemon);
    private final Dialer dialer;
    private final Deque<NodeConnection> connections = new ArrayDeque<>();
    private final Search search;
    /** The calls that wait for a main connection, in their order. */
    private final Deque<CompletableFuture<NodeConnection>> waiting = new ArrayDeque<>();
    /** The open calls, each with the time after which it is useless. */
    private final Map<Object, Long> limits = new HashMap<>();
    private final CompletableFuture<Void> terminated = new CompletableFuture<>();
    private NodeConnection main;
    /** The lock of the last call. */
    private String name = "";
    /** Since the last reply. Each doubles the failover delay, in case a command is slow on every node. */
    private int failovers;
    private boolean terminating;
    private boolean ticking;
    private boolean failing;

    Driver(AbstractRedisClient client) {
        nodes = new Nodes(client, this::pause,
            node -> CompletableFuture.supplyAsync(() -> OneCluster.resolve(node), pool).thenApplyAsync(Function.identity(), loop));
        dialer = new Dialer(client, nodes.model.getTimeout());
        search = new Search(nodes, this::dial, error -> loop.execute(error == null ? this::chooseMain : () -> fail(error)));
        loop.setRemoveOnCancelPolicy(true);
        loop.setKeepAliveTime(THREAD_IDLE_MAX, TimeUnit.MILLISECONDS);
        loop.allowCoreThreadTimeOut(true);
    }

    Future<?> after(long delay, Runnable task) {
        return loop.schedule(task, delay, TimeUnit.MILLISECONDS);
    }

    CompletableFuture<Void> pause(long delay) {
        return CompletableFuture.runAsync(() -> { }, task -> after(delay, task));
    }

    /** Connects in the background unless that has begun, and returns when the classes for it are loaded. */
    void warmUp() {
        if (dialer.loaded.isDone()) {
            return;
        }
        var over = CompletableFuture.anyOf(call("HELLO"), WARM); // HELLO needs no permission
        // The dial may need a class that this thread is initializing, for its credentials provider.
        if (StackWalker.getInstance().walk(frames -> frames.noneMatch(frame -> frame.getMethodName().equals("<clinit>")))) {
            Time.uninterruptibly(() -> Time.await(over, Time.now() + Dialer.CONNECT_TIMEOUT_MAX));
        }
    }

    /** Sends a command that doesn't block, and belongs to no lock. */
    CompletableFuture<List<Object>> call(Object... command) {
        return onMain(null, Time.FOREVER, connection -> connection.call(0, command));
    }

    /** Runs send on the loop with the main connection, in the order of the calls. Its reply is useless after limit. owner may be null. */
    CompletableFuture<List<Object>> onMain(Owner owner, long limit, Function<NodeConnection, CompletableFuture<List<Object>>> send) {
        return CompletableFuture.supplyAsync(() -> {
            if ((closed || dialer.isShutDown()) && (owner == null || owner.task == null && !unsettled.contains(owner) || terminating)) {
                throw new LockException(Lease.End.CLOSED.text, null);
            }
            var connection = new CompletableFuture<NodeConnection>();
            name = owner == null ? name : owner.lock.name;
            limits.put(connection, limit);
            if (main != null && main.error() == null) {
                connection.complete(main);
            } else if (waiting.add(connection) && waiting.size() == 1) {
                chooseMain();
            }
            return connection.thenCompose(send).whenComplete((reply, error) -> {
                limits.remove(connection);
                failovers = error == null ? 0 : failovers;
                log(error);
                WARM.complete(null);
            });
        }, loop).thenCompose(Function.identity());
    }

    /** Ends all waits and leases, except those of tasks on other threads: Spring may close a bean while it waits for them. */
    Future<Void> close() {
        closed = true;
        leases.stream().filter(lease -> lease.owner.task == null || lease.owner.task == Thread.currentThread()).forEach(Lease::close);
        return CompletableFuture.supplyAsync(() -> {
            disconnect();
            terminateIfDone();
            unsettled.forEach(owner -> after(UNSETTLED_MAX, () -> forget(owner)));
            return terminating || leases.isEmpty() ? terminated : CompletableFuture.<Void>completedFuture(null);
        }, loop).thenCompose(Function.identity());
    }

    /** Lets a close proceed without an owner. */
    void forget(Owner owner) {
        if (unsettled.remove(owner) && closed) {
            loop.execute(this::terminateIfDone);
        }
    }

    void forgetUnlessClosed(Owner owner) {
        if (!closed) {
            forget(owner);
        }
    }

    private void disconnect() {
        search.stop();
        List.copyOf(connections).forEach(NodeConnection::close);
        fail(new RedisConnectionException("the connection was closed"));
    }

    /** Closes the connections before their client, since Lettuce would otherwise log errors. */
    private void terminateIfDone() {
        if (closed && leases.isEmpty() && unsettled.isEmpty() && !terminating) {
            terminating = true;
            disconnect();
            var gone = CompletableFuture.allOf(connections.stream().map(each -> each.gone).toArray(CompletableFuture<?>[]::new));
            connections.clear();
            Future<?> timeout = after(Time.CLEANUP_TIMEOUT, () -> gone.complete(null)); // their I/O threads may have ended
            gone.thenRun(() -> timeout.cancel(false));
            gone.thenCompose(none -> dialer.close()).whenComplete((none, error) -> terminated.complete(null));
        }
    }

    private void fail(Throwable error) {
        while (!waiting.isEmpty()) {
            waiting.pop().completeExceptionally(error);
        }
    }

    /** Searches for a main connection while commands have none, or theirs is silent. */
    private void chooseMain() {
        if (main != null && main.error() != null) {
            dropMain();
        }
        if (main != null && main.overdue() <= Dialer.FAILOVER_DELAY_MIN) {
            search.stop();
            return;
        }
        if (main == null && waiting.isEmpty() || !dialer.loaded.isDone() && !connections.isEmpty()) {
            return;
        }
        startTicks();
        long delay = limits.values().stream().min(Long::compare).map(dialer::failoverDelay).orElse(Dialer.FAILOVER_DELAY_MAX);
        delay <<= main == null ? 0 : failovers;
        NodeConnection next = main == null || main.overdue() > delay ? search.advance(delay, name, main) : null;
        if (main != null && (next != null || search.full && main.overdue() > FULL_DELAYS * delay)) {
            failovers++;
            main.timeOut();
            dropMain();
        }
        main = next == null ? main : next;
        while (next != null && !waiting.isEmpty()) {
            waiting.pop().complete(next);
        }
    }

    private void dropMain() {
        if (main.failedCommands()) {
            nodes.avoid(main.node);
        }
        main = null;
    }

    private NodeConnection dial(RedisURI node, boolean named) {
        var begun = CompletableFuture.supplyAsync(() -> dialer.dial(node, named), pool);
        var dialing = begun.whenComplete((future, error) -> dialer.loaded.complete(null)).thenCompose(Function.identity());
        connections.push(new NodeConnection(node, dialing, loop));
        startTicks();
        return connections.peek();
    }

    private void startTicks() {
        if (!ticking) {
            ticking = true;
            after(TICK, this::tick);
        }
    }

    private void tick() {
        if (!closed && dialer.isShutDown()) {
            close();
        }
        long mainMax = leases.isEmpty() ? MAIN_IDLE_MAX : Time.FOREVER;
        for (NodeConnection each : List.copyOf(connections)) {
            each.tick(TICK);
            if (each.overdue() > (each.isDialing() ? dialer.connectTimeout : dialer.replyTimeout)) {
                each.timeOut();
            } else if (each.idle() > (each == main ? mainMax : MAIN_IDLE_MAX)) {
                each.close();
            }
        }
        connections.removeIf(connection -> connection.gone.isDone());
        terminateIfDone();
        chooseMain();
        ticking = false;
        if (!connections.isEmpty() || !leases.isEmpty() || !waiting.isEmpty()) {
            startTicks();
        }
    }

    /** Logs the start and the end of an outage, which an unlimited wait would otherwise hide. */
    private void log(Throwable error) {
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
