package compat;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisNoScriptException;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.List;

/** Lettuce. */
final class LettuceStore implements Store {
    /** Of a command; a minute by itself. */
    private static final Duration TIMEOUT = Duration.ofSeconds(4);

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
        Duration timeout = nodes.tuned() ? TIMEOUT : RedisURI.DEFAULT_TIMEOUT_DURATION;
        places.forEach(place -> place.setTimeout(timeout));
        if (!nodes.bySentinels()) {
            return new LettuceStore(RedisClusterClient.create(places).connect().sync());
        }
        RedisURI.Builder master = RedisURI.builder().withSentinelMasterId(Nodes.MASTER_NAME).withTimeout(timeout);
        places.forEach(master::withSentinel);
        if (nodes.password() != null) {
            master.withAuthentication(nodes.user(), nodes.password());
        }
        RedisClient client = RedisClient.create();
        if (nodes.mode().equals("masterreplica")) {
            return new LettuceStore(MasterReplica.connect(client, StringCodec.UTF8, master.build()).sync());
        }
        return new LettuceStore(client.connect(master.build()).sync());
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
