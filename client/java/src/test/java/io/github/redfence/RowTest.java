package io.github.redfence;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Collections;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Runs on H2. tests/fence also runs it on PostgreSQL, by JDBC_URL. */
class RowTest {
    private Connection db;

    @BeforeEach
    void open() throws SQLException {
        db = DriverManager.getConnection(System.getenv().getOrDefault("JDBC_URL", "jdbc:h2:mem:"));
        db.createStatement().execute("CREATE LOCAL TEMPORARY TABLE account (id int PRIMARY KEY, balance int, \"a ?\" text, token bigint)");
        db.createStatement().execute("INSERT INTO account (id, balance) VALUES (1, 100)");
    }

    @AfterEach
    void close() throws SQLException {
        db.close();
    }

    private Row row(long token) {
        return new Row(db, "account", 1, token);
    }

    @Test
    void readShutsOutEarlierHolders() throws SQLException {
        Row old = row(33);
        old.read("balance");
        row(34).read();
        assertThrows(OldTokenException.class, () -> old.write(Map.of("balance", 1)));
        assertThrows(OldTokenException.class, () -> old.read("balance"));
        assertThrows(OldTokenException.class, () -> row(33).write(Map.of("balance", 1)));
        assertEquals(Map.of("balance", 100), row(34).read("balance"));
        row(Long.MAX_VALUE).write(Collections.singletonMap("balance", null));
        assertThrows(OldTokenException.class, () -> row(Long.MAX_VALUE - 1).read());
        assertNull(row(Long.MAX_VALUE).read("balance").get("balance"));
    }

    @Test
    void rollbackRequiresEveryReadAgain() throws SQLException {
        db.setAutoCommit(false);
        Row row = row(34);
        row.read("balance");
        db.rollback();
        row(33).write(Map.of("balance", 110));
        assertThrows(OldTokenException.class, () -> row.write(Map.of("balance", 110)));
        row.read("id");
        assertThrows(OldTokenException.class, () -> row.write(Map.of("balance", 110)));
        row.write(Map.of("balance", (Integer) row.read("balance").get("balance") + 10));
        assertEquals(Map.of("balance", 120), row.read("balance"));
    }

    @Test
    void textStaysText() throws SQLException {
        Map<String, Object> values = Map.of("\"a ?\"", "'; DROP TABLE account --");
        row(1).write(values);
        assertEquals(values, row(1).read("\"a ?\""));
        assertThrows(IllegalArgumentException.class, () -> row(1).read("balance --"));
        assertThrows(IllegalArgumentException.class, () -> row(1).write(Map.of("balance = 0, id", 1)));
        assertThrows(IllegalArgumentException.class, () -> new Row(db, "account\n", 1, 1));
        assertThrows(IllegalArgumentException.class, () -> row(0));
        assertThrows(SQLException.class, () -> row(1).read("user"));
        assertThrows(OldTokenException.class, () -> new Row(db, "account", 2, 1).read());
    }

    /** The connection acts like MySQL's with useAffectedRows, for updates that change no value. */
    @Test
    void unchangedRowIsNoOldToken() throws SQLException {
        row(34).read();
        Connection mysql = changing(Connection.class, db, result -> result instanceof DatabaseMetaData product
            ? changing(DatabaseMetaData.class, product, name -> "MySQL")
            : changing(PreparedStatement.class, result, count -> count instanceof Integer ? 0 : count));
        var row = new Row(mysql, "account", 1, 34);
        row.write(row.read("balance"));
        assertThrows(OldTokenException.class, () -> new Row(mysql, "account", 1, 33).write(Map.of("balance", 100)));
    }

    private static <T> T changing(Class<T> type, Object target, UnaryOperator<Object> change) {
        InvocationHandler handler = (proxy, method, arguments) -> change.apply(method.invoke(target, arguments));
        return type.cast(Proxy.newProxyInstance(RowTest.class.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
