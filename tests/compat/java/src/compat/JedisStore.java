package compat;

import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisClientConfig;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.RedisSentinelClient;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.exceptions.JedisNoScriptException;
import redis.clients.jedis.params.SetParams;

/** Jedis. */
final class JedisStore implements Store {
    private final UnifiedJedis client;

    JedisStore(String address) {
        this(RedisClient.create(address));
    }

    private JedisStore(UnifiedJedis client) {
        this.client = client;
    }

    /** On a client that is told several nodes. */
    static JedisStore find(Nodes nodes) {
        Set<HostAndPort> places = new LinkedHashSet<>();
        nodes.addresses().forEach(node -> places.add(new HostAndPort(node.getHost(), node.getPort())));
        JedisClientConfig login = DefaultJedisClientConfig.builder().user(nodes.user()).password(nodes.password()).build();
        if (nodes.bySentinels()) {
            return new JedisStore(RedisSentinelClient.builder().masterName(Nodes.MASTER_NAME).sentinels(places)
                    .sentinelClientConfig(login).clientConfig(login).build());
        }
        return new JedisStore(RedisClusterClient.builder().nodes(places).clientConfig(login).build());
    }

    @Override
    public boolean add(String key, String value, Duration lease) {
        return "OK".equals(client.set(key, value, SetParams.setParams().nx().px(lease.toMillis())));
    }

    @Override
    public boolean replace(String key, String value, Duration lease) {
        return "OK".equals(client.set(key, value, SetParams.setParams().xx().px(lease.toMillis())));
    }

    @Override
    public void delete(String key) {
        client.del(key);
    }

    @Override
    public Long token(String key, String owner) {
        UnifiedJedis jedis = client;
        // token-begin jedis
        String script = "return redis.call('LOCK.TOKEN', KEYS[1], ARGV[1])";
        Long token = (Long) jedis.eval(script, List.of(key), List.of(owner));
        // token-end
        return token;
    }

    @Override
    public long script(Script script, String key, List<String> args) {
        List<String> keys = List.of(key);
        try {
            return (Long) client.evalsha(script.sha1(), keys, args);
        } catch (JedisNoScriptException e) {
            return (Long) client.eval(script.text(), keys, args);
        }
    }

    @Override
    public String version() {
        return "Jedis " + Versions.of(RedisClient.class);
    }
}
