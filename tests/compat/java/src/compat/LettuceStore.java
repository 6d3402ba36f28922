package compat;

import io.lettuce.core.ClientOptions;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.List;

/** Lettuce. */
final class LettuceStore implements Store {
    // The tuned settings. docs/connecting.md gives the reasons.
    private static final Duration TIMEOUT = Duration.ofSeconds(10);
    private static final Duration REFRESH_PERIOD = Duration.ofSeconds(2);

    private final RedisClusterCommands<String, String> commands;

    LettuceStore(String address) {
        this(RedisClient.create(address).connect().sync());
    }

    private LettuceStore(RedisClusterCommands<String, String> commands) {
        this.commands = commands;
    }

    /** On a client that is told several nodes. */
    static LettuceStore find(Nodes nodes) {
        List<RedisURI> places = nodes.addresses().stream().map(RedisURI::create).toList();
        return new LettuceStore(nodes.bySentinels() ? bySentinels(nodes, places) : inCluster(places, nodes.tuned()));
    }

    private static RedisClusterCommands<String, String> inCluster(List<RedisURI> places, boolean tuned) {
        if (!tuned) {
            return RedisClusterClient.create(places).connect().sync();
        }
        places.forEach(place -> place.setTimeout(TIMEOUT));
        RedisClusterClient client = RedisClusterClient.create(places);
        var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(REFRESH_PERIOD).build();
        client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh).build());
        return client.connect().sync();
    }

    private static RedisClusterCommands<String, String> bySentinels(Nodes nodes, List<RedisURI> places) {
        RedisURI.Builder master = RedisURI.builder().withSentinelMasterId(Nodes.MASTER_NAME);
        places.forEach(master::withSentinel);
        if (nodes.password() != null) {
            master.withAuthentication(nodes.user(), nodes.password());
        }
        System.setProperty("io.lettuce.core.epoll", Boolean.toString(nodes.tuned())); // tcpUserTimeout needs that transport
        RedisClient client = RedisClient.create();
        if (nodes.tuned()) {
            var unacknowledged = SocketOptions.TcpUserTimeoutOptions.builder().enable().tcpUserTimeout(TIMEOUT).build();
            client.setOptions(ClientOptions.builder().socketOptions(SocketOptions.builder().tcpUserTimeout(unacknowledged).build()).build());
        }
        if (nodes.mode().equals("masterreplica")) {
            return MasterReplica.connect(client, StringCodec.UTF8, master.build()).sync();
        }
        return client.connect(master.build()).sync();
    }

    @Override
    public boolean add(String key, String value, Duration lease) {
        return "OK".equals(commands.set(key, value, SetArgs.Builder.nx().px(lease.toMillis())));
    }

    @Override
    public boolean replace(String key, String value, Duration lease) {
        return "OK".equals(commands.set(key, value, SetArgs.Builder.xx().px(lease.toMillis())));
    }

    @Override
    public void delete(String key) {
        commands.del(key);
    }

    @Override
    public Long token(String key, String owner) {
        // token-begin lettuce
        String script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
        Long token = commands.eval(script, ScriptOutputType.INTEGER, new String[] {key}, owner);
        // token-end
        return token;
    }

    RedisClusterCommands<String, String> commands() {
        return commands;
    }

    @Override
    public long script(Script script, String key, List<String> args) {
        String[] keys = {key};
        String[] values = args.toArray(String[]::new);
        try {
            return commands.<Long>evalsha(script.sha1(), ScriptOutputType.INTEGER, keys, values);
        } catch (RedisNoScriptException e) {
            return commands.<Long>eval(script.text(), ScriptOutputType.INTEGER, keys, values);
        }
    }

    @Override
    public String version() {
        return "Lettuce " + driver();
    }

    static String driver() {
        return Versions.of(RedisClient.class);
    }
}
