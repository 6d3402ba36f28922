package io.github.redfence;

import io.lettuce.core.RedisCommandTimeoutException;
import io.lettuce.core.RedisConnectionException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.output.NestedMultiOutput;
import io.lettuce.core.protocol.AsyncCommand;
import io.lettuce.core.protocol.Command;
import io.lettuce.core.protocol.CommandArgs;
import io.lettuce.core.protocol.ProtocolKeyword;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/** A pipelined connection to one node. It never reconnects or resends: a fault fails all its commands. Only the driver's loop uses it. */
final class NodeConnection {
    static final List<Object> WAITING = List.of("WAITING");
    /** How long LOCK.POLL blocks. Its reply shows that the node is alive. */
    private static final long POLL_TIME = 1_000;

    final RedisURI node;
    /** Completed when Lettuce has closed the socket. */
    final CompletableFuture<Void> gone = new CompletableFuture<>();
    final Handover handover = new Handover(this);
    private final Executor loop;
    private final CompletableFuture<StatefulRedisConnection<String, String>> opened;
    private final Set<CompletableFuture<List<Object>>> pending = new LinkedHashSet<>();
    /** The notice of each open wait, by its id. */
    private final Map<String, CompletableFuture<Object>> waits = new LinkedHashMap<>();
    /** The commands of the current burst. In one write they share a commit. */
    private final List<AsyncCommand<String, String, List<Object>>> unsent = new ArrayList<>();
    private long nextId;
    private boolean flushDue;
    private Throwable error;
    private boolean failedCommands;
    private long silence;
    private long blocks;

    NodeConnection(RedisURI node, CompletableFuture<StatefulRedisConnection<String, String>> dialing, Executor loop) {
        this.node = node;
        this.loop = loop;
        opened = dialing.whenCompleteAsync((connection, failure) -> {
            silence = 0;
            if (failure != null) {
                close(failure);
            }
        }, loop);
    }

    /** Sends a command that the server may block for blockTime. A reply that is no array becomes a list of one element. */
    CompletableFuture<List<Object>> call(long blockTime, Object... command) {
        if (error != null) {
            return CompletableFuture.failedFuture(error);
        }
        var result = new CompletableFuture<List<Object>>();
        silence = Math.max(overdue(), 0);
        blocks = blockTime;
        pending.add(result);
        var encoded = encode(command);
        unsent.add(encoded);
        flushSoon();
        encoded.whenCompleteAsync((reply, failure) -> {
            silence = 0;
            if (failure == null) {
                result.complete(reply);
            } else if (Errors.nodeFault(failure)) {
                close(failure);
            } else {
                result.completeExceptionally(failure);
            }
            pending.remove(result);
        }, loop);
        return result;
    }

    /** Like call, but the reply is empty if the server or the user lacks the command. */
    CompletableFuture<List<Object>> callIfAllowed(Object... command) {
        return call(0, command).exceptionallyCompose(failure -> error != null || Errors.retryable(failure) || Errors.loginRefused(failure)
            ? CompletableFuture.failedFuture(failure) : CompletableFuture.completedFuture(List.of()));
    }

    /**
     * Sends an acquire command, which joins the queue until the deadline. The reply is empty at a limit on waits.
     * After the reply WAITING, notice gets the status of the wait, or null if the connection closes. Cancelling it leaves the queue.
     */
    CompletableFuture<List<Object>> acquire(Owner owner, long ttl, long deadline, CompletableFuture<Object> notice) {
        if (Time.now() >= deadline) {
            return call(0, owner.acquireCommand(ttl));
        }
        String id = Long.toString(nextId++);
        var joined = call(0, owner.acquireCommand(ttl, "WAIT", Time.waitTime(deadline), "ASYNC", id));
        handover.add(owner, notice, loop);
        return joined.whenComplete((reply, failure) -> {
            if (WAITING.equals(reply)) {
                waits.put(id, notice);
                // Also after a handover, which may have used the owner's earlier place on a dead node.
                notice.whenCompleteAsync((status, cancelled) -> leave(id), loop);
                if (waits.size() == 1) {
                    flushSoon();
                }
            }
        }).exceptionallyCompose(failure -> {
            String message = Errors.message(failure);
            if (!message.startsWith("WAITFULL")) {
                return joined;
            }
            Locks locks = owner.lock.locks;
            locks.polling.warn(message, locks.driver.pool);
            return CompletableFuture.completedFuture(List.of());
        });
    }

    private void leave(String id) {
        if (waits.remove(id) != null) {
            callOrClose(0, "LOCK.LEAVE", id);
        }
    }

    private void flushSoon() {
        if (!flushDue) {
            flushDue = true;
            opened.thenAcceptAsync(this::flush, loop);
        }
    }

    /** Sends the current burst of commands, and LOCK.POLL behind them if waits are open. Any command ends the poll before it. */
    private void flush(StatefulRedisConnection<String, String> connection) {
        if (!waits.isEmpty()) {
            poll();
        }
        var burst = List.copyOf(unsent);
        unsent.clear();
        flushDue = false;
        try {
            if (error == null && !burst.isEmpty()) {
                connection.dispatch(burst);
            }
        } catch (RuntimeException e) {
            close(e);
        }
    }

    private void poll() {
        callOrClose(POLL_TIME, "LOCK.POLL", POLL_TIME).thenAccept(notices -> {
            for (int i = 1; i < notices.size(); i += 2) {
                var notice = waits.remove(notices.get(i - 1));
                if (notice != null) {
                    notice.complete(notices.get(i));
                }
            }
            if (pending.size() == 1) { // no command has followed this poll
                flushSoon();
            }
        });
    }

    private CompletableFuture<List<Object>> callOrClose(long blockTime, Object... command) {
        return call(blockTime, command).whenComplete((reply, failure) -> {
            if (failure != null) {
                close();
            }
        });
    }

    /** Returns why the connection was closed, or null. */
    Throwable error() {
        return error;
    }

    /** Reports whether the close failed any command. A healthy node may close an idle connection. */
    boolean failedCommands() {
        return failedCommands;
    }

    /** Returns the time since the last reply, or -1 during a command. */
    long idle() {
        return pending.isEmpty() ? silence : -1;
    }

    boolean isDialing() {
        return !opened.isDone();
    }

    /** Returns for how long a reply has been due. Only the last command blocks: the next one ends a poll. */
    long overdue() {
        return pending.isEmpty() ? 0 : silence - (pending.size() == 1 && opened.isDone() ? blocks : 0);
    }

    /** Advances the silence. With a clock, a GC pause would look like a hung node. */
    void tick(long elapsed) {
        silence += elapsed;
        if (error == null && pending.isEmpty() && opened.isDone() && !opened.join().isOpen()) {
            close();
        }
    }

    void timeOut() {
        close(new RedisCommandTimeoutException("timed out waiting for the node's reply"));
    }

    void close() {
        close(new RedisConnectionException("the connection was closed"));
    }

    private void close(Throwable cause) {
        if (error == null) {
            error = cause;
            failedCommands = !pending.isEmpty();
            opened.thenCompose(StatefulRedisConnection::closeAsync).whenComplete((none, failure) -> gone.complete(null));
            waits.values().forEach(notice -> notice.complete(null));
            List.copyOf(pending).forEach(result -> result.completeExceptionally(cause));
        }
    }

    static CompletableFuture<List<Object>> dispatch(StatefulRedisConnection<String, String> connection, Object... command) {
        var encoded = encode(command);
        connection.dispatch(encoded);
        return encoded;
    }

    private static AsyncCommand<String, String, List<Object>> encode(Object... command) {
        var arguments = new CommandArgs<>(StringCodec.UTF8);
        Stream.of(command).skip(1).forEach(argument -> arguments.add(argument.toString().getBytes(StandardCharsets.UTF_8)));
        var keyword = new Keyword(command[0].toString());
        return new AsyncCommand<>(new Command<>(keyword, new NestedMultiOutput<>(StringCodec.UTF8), arguments));
    }

    /** Returns a field of a reply that alternates names and values, or null. */
    static Object field(Object reply, String name) {
        List<?> list = (List<?>) reply;
        for (int i = 1; i < list.size(); i += 2) {
            if (name.equals(list.get(i - 1))) {
                return list.get(i);
            }
        }
        return null;
    }

    /** Lettuce's metrics use it as a key, so it needs equals. */
    @SuppressWarnings("deprecation") // Lettuce 6.3 needs name()
    private record Keyword(String name) implements ProtocolKeyword {
        @Override
        public byte[] getBytes() {
            return name.getBytes(StandardCharsets.US_ASCII);
        }

        @Override
        public String toString() {
            return name;
        }
    }
}
