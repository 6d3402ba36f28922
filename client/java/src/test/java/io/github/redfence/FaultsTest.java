package io.github.redfence;

import static io.github.redfence.Support.failureOf;
import static io.github.redfence.Support.spawn;
import static io.github.redfence.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.RedisURI;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.logging.Logger;
import javax.net.ssl.SSLHandshakeException;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Faults that only this client has. Those that all clients must survive are in tests/clients. */
class FaultsTest {
    private static final Duration LONG = Duration.ofMinutes(10);

    private final String name = UUID.randomUUID().toString();
    private ServerSocket listener;
    private Locks locks;

    @BeforeEach
    void listen() throws IOException {
        Support.call("PING"); // in a cold JVM, a new provider waits for its connection
        listener = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
        locks = new Locks(RedisClient.create(Support.Node.CLIENT.getResources(), "redis://127.0.0.1:" + listener.getLocalPort()));
    }

    @AfterEach
    void close() throws IOException {
        listener.close();
        locks.close();
    }

    /** Forwards the next connection to the node, until the result is closed. Later ones are refused. */
    private Socket forward() throws IOException {
        Socket client = listener.accept();
        listener.close();
        var node = new Socket("127.0.0.1", RedisURI.create("redis://" + Support.ADDRESS).getPort());
        spawn(() -> client.getInputStream().transferTo(node.getOutputStream()));
        spawn(() -> node.getInputStream().transferTo(client.getOutputStream()));
        return client;
    }

    private Optional<SimpleLock> shedLock(Duration atLeast) {
        return new RedfenceLockProvider(locks, "", Duration.ofSeconds(2)).lock(new LockConfiguration(Instant.now(), name, LONG, atLeast));
    }

    @Test
    void blockedLoggerDelaysNoSignal() throws Exception {
        var forwarded = spawn(this::forward);
        var told = new CompletableFuture<Boolean>();
        locks.mutex(name).withTtl(Duration.ofSeconds(2)).acquire().onLost(() -> told.complete(true));
        Logger logger = Logger.getLogger(Locks.class.getName());
        logger.setFilter(record -> told.join());
        try {
            forwarded.get().close();
            assertTrue(told.get(1, TimeUnit.MINUTES));
        } finally {
            told.complete(false);
            logger.setFilter(null);
        }
    }

    /** Otherwise a server's idle timeout would make the healthy nodes look worse than a hung one. */
    @Test
    void idleCloseIsNoFaultOfTheNode() {
        var lettuce = Support.Node.CLIENT.connect();
        var connection = new NodeConnection(null, CompletableFuture.completedFuture(lettuce), Runnable::run);
        lettuce.close();
        connection.tick(0);
        assertTrue(connection.error() != null && !connection.failedCommands());
    }

    @Test
    void rejectedCertificateIsNotRetried() {
        for (String alert : List.of("certificate_required", "bad_certificate", "unknown_ca", "internal_error")) {
            var error = new RedisException(new SSLHandshakeException("Received fatal alert: " + alert));
            assertEquals(alert.equals("internal_error"), Errors.retryable(error));
        }
    }

    @Test
    void shedLockSkipsALateRunDespiteInterrupts() throws Exception {
        var run = spawn(() -> shedLock(Duration.ofSeconds(3)));
        until(() -> run.thread().getState() != Thread.State.RUNNABLE);
        long late = Time.now() + 2000;
        until(() -> {
            run.thread().interrupt();
            return run.result().isDone() || Time.now() > late;
        });
        forward();
        assertInstanceOf(UnavailableException.class, failureOf(run));
    }

    @Test
    void shedLockDoesNotExtendWithoutANode() throws Exception {
        var forwarded = spawn(this::forward);
        SimpleLock lock = shedLock(Duration.ZERO).orElseThrow();
        forwarded.get().close();
        assertEquals(Optional.empty(), lock.extend(LONG, LONG));
    }

    @Test
    void keepAliveOutlastsAnOutage() throws Exception {
        var forwarded = spawn(this::forward);
        SimpleLock lock = shedLock(Duration.ZERO).orElseThrow();
        forwarded.get().close();
        assertTrue(spawn(() -> lock.extend(LONG, Duration.ZERO)).get().isPresent());
    }

    @Test
    void delayedAcquireTakesOnlyOneLease() {
        var owner = new Owner(locks.mutex(name));
        owner.keepUntil = Time.now() + LONG.toMillis();
        assertTrue((Long) Support.call(owner.acquireCommand(owner.ttl())).get(1) <= NamedLock.DEFAULT_TTL);
    }
}
