package io.github.redfence;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.StaticCredentialsProvider;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.api.StatefulRedisConnection;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.resource.ClientResources;
import io.netty.resolver.DefaultAddressResolverGroup;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Opens connections with the settings and I/O threads of the application's client, but without its reconnects and command timeouts. */
final class Dialer {
    /** The failover delay is the silence after which another connection is tried: a tenth of a command's time, within these bounds. */
    static final long FAILOVER_DELAY_MIN = 200;
    static final long FAILOVER_DELAY_MAX = 1_000;
    /** For a connection or a reply, unless the client allows more. It outlasts a name server's timeout of 5 s. */
    private static final long TIMEOUT = 7_000;
    /** Bounds the dials that are open at a time. */
    static final long CONNECT_TIMEOUT_MAX = 30_000;

    final long connectTimeout;
    final long replyTimeout;
    /** Completed when the first dial has loaded Netty. Until then, further dials would only compete for the CPU. */
    final CompletableFuture<Void> loaded = new CompletableFuture<>();
    private final long shortestTimeout;
    private final RedisClient client;
    /** Has I/O threads of its own, for the tasks that outlive the application's. */
    private RedisClient successor;
    private boolean closed;
    /** The default client name, or null once the ACL has refused it: each further attempt would be logged. */
    private volatile String name = host().replaceAll("[^!-~]", "_") + ":" + ProcessHandle.current().pid();

    Dialer(AbstractRedisClient model, Duration timeout) {
        long connect = Time.millis(model.getOptions().getSocketOptions().getConnectTimeout());
        long reply = timeout.isZero() || timeout.equals(RedisURI.DEFAULT_TIMEOUT_DURATION) ? TIMEOUT : Time.millis(timeout);
        connectTimeout = Math.min(Math.max(connect, TIMEOUT), CONNECT_TIMEOUT_MAX);
        replyTimeout = Math.max(reply, TIMEOUT);
        shortestTimeout = Math.min(connect, reply);
        client = RedisClient.create(model.getResources());
        client.setOptions(ClientOptions.builder().autoReconnect(false).timeoutOptions(TimeoutOptions.create())
            .protocolVersion(ProtocolVersion.RESP2).pingBeforeActivateConnection(false).sslOptions(model.getOptions().getSslOptions())
            .socketOptions(model.getOptions().getSocketOptions().mutate().connectTimeout(Duration.ofMillis(connectTimeout)).build())
            .build());
    }

    /** Returns the failover delay of a command that is useless after limit. */
    long failoverDelay(long limit) {
        return Math.max(Math.min(Math.min(limit / 10, shortestTimeout), FAILOVER_DELAY_MAX), FAILOVER_DELAY_MIN);
    }

    /** May block, for DNS or a credentials provider. */
    @SuppressWarnings("deprecation") // older versions of Lettuce lack the replacement of RedisCredentialsProvider
    CompletableFuture<StatefulRedisConnection<String, String>> dial(RedisURI node, boolean named) {
        Duration timeout = Duration.ofMillis(connectTimeout);
        // With any other provider the handshake needs the common ForkJoinPool, which the application may keep busy.
        var credentials = new StaticCredentialsProvider(node.getCredentialsProvider().resolveCredentials().block(timeout));
        RedisURI uri = RedisURI.builder(node).withTimeout(timeout).withAuthentication(credentials).build();
        lookUp(uri);
        return client().connectAsync(StringCodec.UTF8, uri).toCompletableFuture().thenApply(connection -> {
            String wanted = name;
            if (named && wanted != null && uri.getClientName() == null) {
                connection.async().clientSetname(wanted).whenComplete((reply, error) -> {
                    if (Errors.message(error).startsWith("NOPERM")) {
                        name = null;
                    }
                });
            }
            return connection;
        });
    }

    /** Fills the JVM's DNS cache. Netty's default resolver would block an I/O thread, and so the replies on other connections. */
    private void lookUp(RedisURI node) {
        ClientResources resources = client.getResources();
        if (node.getHost() != null && resources.addressResolverGroup() == DefaultAddressResolverGroup.INSTANCE
            && resources.socketAddressResolver().resolve(node) instanceof InetSocketAddress address) {
            new InetSocketAddress(address.getHostString(), address.getPort());
        }
    }

    boolean isShutDown() {
        return client.getResources().eventExecutorGroup().isShuttingDown();
    }

    synchronized CompletableFuture<Void> close() {
        closed = true;
        if (successor != null) {
            successor.shutdownAsync().whenComplete((none, error) -> successor.getResources().shutdown());
        }
        return client.shutdownAsync();
    }

    private synchronized RedisClient client() {
        if (closed) {
            throw new LockException(Lease.End.CLOSED.text, null);
        }
        if (successor == null && isShutDown()) {
            ClientResources old = client.getResources();
            successor = RedisClient.create(ClientResources.builder().addressResolverGroup(old.addressResolverGroup())
                .socketAddressResolver(old.socketAddressResolver()).nettyCustomizer(old.nettyCustomizer()).build());
            successor.setOptions(client.getOptions());
        }
        return successor == null ? client : successor;
    }

    private static String host() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return System.getenv().getOrDefault("HOSTNAME", "unknown");
        }
    }
}
