package compat;

import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The nodes that a client is told, and how it finds the right one of them by itself.
 *
 * @param mode "sentinel", "cluster", or "masterreplica" for that API of Lettuce over Sentinel
 * @param tuned whether the driver gets the settings that docs/connecting.md gives, or keeps its defaults
 */
record Nodes(String mode, List<URI> addresses, boolean tuned) {
    /** What the clients ask the Sentinels for. */
    static final String MASTER_NAME = "mymaster";

    private static final Map<String, Function<Nodes, Library>> FIND = Map.of(
            "Redisson RLock", nodes -> new RedissonLocks(RedissonObject.LOCK, RedissonClients.find(nodes)),
            "Jedis", nodes -> new PlainLock(JedisStore.find(nodes)),
            "Lettuce", nodes -> new PlainLock(LettuceStore.find(nodes)));

    static Nodes of(String mode, String addresses, boolean tuned) {
        if (!List.of("sentinel", "cluster", "masterreplica").contains(mode)) {
            throw new IllegalArgumentException(mode);
        }
        return new Nodes(mode, Stream.of(addresses.split(",")).map(URI::create).toList(), tuned);
    }

    /** Opens a library on a client that is told these nodes. */
    Library open(String library) {
        return FIND.get(library).apply(this);
    }

    boolean bySentinels() {
        return !mode.equals("cluster");
    }

    /** The user of all nodes, or null. */
    String user() {
        return login()[0];
    }

    String password() {
        return login()[1];
    }

    private String[] login() {
        String login = addresses.get(0).getUserInfo();
        return login == null ? new String[2] : login.split(":", 2);
    }
}
