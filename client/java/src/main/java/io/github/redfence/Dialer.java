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
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/** Opens connections with the settings and I/O threads of the application's client, but without its reconnects and timeouts. */
final class Dialer {
    private static final Duration TIMEOUT = Duration.ofMillis(Time.REPLY_TIMEOUT);

    private final RedisClient client;
    /** The default client name, or null once the ACL has refused it: each further attempt would be logged. */
    private volatile String name = host().replaceAll("[^!-~]", "_") + ":" + ProcessHandle.current().pid();

    Dialer(AbstractRedisClient model) {
        client = RedisClient.create(model.getResources());
        client.setOptions(ClientOptions.builder().autoReconnect(false).timeoutOptions(TimeoutOptions.create())
            .protocolVersion(ProtocolVersion.RESP2).pingBeforeActivateConnection(false).sslOptions(model.getOptions().getSslOptions())
            .socketOptions(model.getOptions().getSocketOptions().mutate().connectTimeout(TIMEOUT).build()).build());
    }

    /** May block, for DNS or a credentials provider. */
    @SuppressWarnings("deprecation") // older versions of Lettuce lack the replacement of RedisCredentialsProvider
    CompletableFuture<StatefulRedisConnection<String, String>> dial(RedisURI node, boolean named) {
        // With any other provider the handshake needs the common ForkJoinPool, which the application may keep busy.
        var credentials = new StaticCredentialsProvider(node.getCredentialsProvider().resolveCredentials().block(TIMEOUT));
        RedisURI uri = RedisURI.builder(node).withTimeout(TIMEOUT).withAuthentication(credentials).build();
        return client.connectAsync(StringCodec.UTF8, uri).toCompletableFuture().thenApply(connection -> {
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

    boolean isShutDown() {
        return client.getResources().eventExecutorGroup().isShuttingDown();
    }

    CompletableFuture<Void> close() {
        return client.shutdownAsync();
    }

    private static String host() {
        try {
            return InetAddress.getLocalHost().getHostName();
        } catch (UnknownHostException e) {
            return System.getenv().getOrDefault("HOSTNAME", "unknown");
        }
    }
}
