package compat;

import java.time.Duration;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.NameMapper;

/** Clients of Redisson, each with few threads and connections: a program has several. */
final class RedissonClients {
    /** The tuned setting of docs/connecting.md. By default Redisson refreshes the topology every 5 s. */
    private static final int SCAN_MILLIS = 1_000;

    /** Stores a lock under another key than its name: the token's code must work with a name mapper. */
    static final NameMapper MAPPER = new NameMapper() {
        private static final String SUFFIX = ":mapped";

        @Override
        public String map(String name) {
            return name + SUFFIX;
        }

        @Override
        public String unmap(String key) {
            return key.substring(0, key.length() - SUFFIX.length());
        }
    };

    /** Whether clients keep Redisson's own timeouts, retries and pools. */
    static final boolean DEFAULT_SETTINGS = System.getenv("DEFAULT_SETTINGS") != null;

    private RedissonClients() {
    }

    static RedissonClient connect(String address) {
        return Redisson.create(config(address));
    }

    /** A client whose locks without a lease have this one, renewed after each third of it. It maps names by MAPPER. */
    static RedissonClient watching(String address, Duration lease) {
        Config config = config(address);
        config.setLockWatchdogTimeout(lease.toMillis()).setNameMapper(MAPPER);
        return Redisson.create(config);
    }

    /** A client that asks its server only when it is used: the server may be dead. */
    static RedissonClient lazy(String address) {
        Config config = config(address);
        if (!DEFAULT_SETTINGS) {
            config.setLazyInitialization(true);
            config.useSingleServer().setRetryAttempts(0);
        }
        return Redisson.create(config);
    }

    /** A client that is told several nodes. */
    static RedissonClient find(Nodes nodes) {
        Config config = small();
        config.setUsername(nodes.user()).setPassword(nodes.password());
        String[] addresses = nodes.addresses().stream().map(node -> "redis://" + node.getAuthority().replaceFirst(".*@", ""))
                .toArray(String[]::new);
        if (nodes.bySentinels()) {
            config.useSentinelServers().setMasterName(Nodes.MASTER_NAME).addSentinelAddress(addresses)
                    .setSentinelUsername(nodes.user()).setSentinelPassword(nodes.password());
        } else {
            config.useClusterServers().addNodeAddress(addresses);
            if (nodes.tuned()) {
                config.useClusterServers().setScanInterval(SCAN_MILLIS);
            }
        }
        return Redisson.create(config);
    }

    static String version() {
        return Versions.of(Redisson.class);
    }

    /** A reply has the time of a failover, on a busy machine, before it is taken for lost. */
    private static Config config(String address) {
        Config config = small();
        config.useSingleServer().setAddress(address);
        if (!DEFAULT_SETTINGS) {
            config.useSingleServer().setConnectionMinimumIdleSize(1)
                    .setConnectionPoolSize(4).setTimeout(Integer.getInteger("redisson.timeout", 30_000));
        }
        return config;
    }

    private static Config small() {
        return new Config().setThreads(2).setNettyThreads(2);
    }
}
