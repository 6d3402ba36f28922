package io.github.redfence;

import static io.github.redfence.Support.failureOf;
import static io.github.redfence.Support.spawn;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The settings of the application's client, and the limits of its user. */
class SettingsTest {
    private final String user = UUID.randomUUID().toString();
    private final List<AbstractRedisClient> clients = new ArrayList<>();

    @AfterEach
    void close() {
        clients.forEach(AbstractRedisClient::close);
    }

    private Locks locks(String mode, String address) {
        clients.add(0, Support.client(mode, List.of(address)));
        return new Locks(clients.get(0));
    }

    private Locks login(String mode, String password, Object... rules) {
        var command = Stream.of("ACL", "SETUSER", user, "on", ">secret", "~" + user + "*", "+@lock");
        Support.call(Stream.concat(command, Stream.of(rules)).toArray());
        return locks(mode, user + ":" + password + "@" + Support.ADDRESS);
    }

    @Test
    void credentialsApplyInEachMode() throws Exception {
        for (String mode : List.of("single", "sentinel", "cluster")) {
            try (Locks locks = login(mode, "secret"); Locks wrong = login(mode, "wrong"); Grant grant = locks.mutex(user).acquire()) {
                assertEquals(List.of(user, grant.token()), List.of(Support.info(user, "user"), Support.info(user, "token")));
                assertTrue(failureOf(spawn(locks.mutex("forbidden")::acquire)).getMessage().contains("NOPERM"));
                assertTrue(failureOf(spawn(wrong.mutex(user)::acquire)).getMessage().contains("WRONGPASS"));
            }
        }
    }

    @Test
    void waitNeedsNoSecondConnectionAndNoName() throws Exception {
        try (Locks locks = login("single", "secret", "maxclients=1", "-client|setname")) {
            Support.call("SET", user, "rival", "PX", 1000);
            try (Grant grant = spawn(locks.mutex(user)::acquire).get()) {
                assertEquals(grant.token(), Support.info(user, "token"));
            }
        }
    }

    @Test
    void databaseAndNameApplyButNotTheTimeout() throws Exception {
        String uri = "redis://" + Support.ADDRESS + "/3";
        try (RedisClient client = RedisClient.create(uri + "?clientName=billing&timeout=1ns"); Locks locks = new Locks(client)) {
            locks.mutex(user).acquire();
            assertEquals(Optional.empty(), locks.mutex(user).tryAcquire(Duration.ofMillis(300)));
            assertFalse(Support.exists(user));
            var info = NodeConnection.dispatch(client.connect(RedisURI.create(uri)), "LOCK.INFO", user).join();
            assertEquals("billing", NodeConnection.field(info, "client-name"));
        }
    }

    @Test
    void silentNodeIsUnavailable() throws Exception {
        try (var silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
            Locks locks = locks("single", "127.0.0.1:" + silent.getLocalPort())) {
            assertInstanceOf(UnavailableException.class, failureOf(spawn(locks.mutex(user)::tryAcquire)));
        }
    }

    @Test
    void grantStaysInItsDatabaseAndGetsTheNewPassword() throws Exception {
        Support.call("ACL", "SETUSER", user, "on", ">secret", "~*", "+@lock");
        RedisURI uri = RedisURI.create("redis://" + user + ":secret@" + Support.ADDRESS);
        try (Locks locks = new Locks(RedisClient.create(Support.Node.CLIENT.getResources(), uri))) {
            Grant grant = locks.mutex(user).acquire();
            uri.setDatabase(2);
            uri.applyAuthentication(RedisURI.create("redis://" + user + ":new@" + Support.ADDRESS));
            Support.call("ACL", "SETUSER", user, "resetpass", ">new");
            Support.call("CLIENT", "KILL", "USER", user);
            assertTrue(failureOf(spawn(locks.mutex(user)::acquire)).getMessage().contains("from database 0 to 2"));
            grant.close();
        }
    }
}
