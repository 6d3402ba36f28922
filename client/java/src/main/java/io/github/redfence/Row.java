package io.github.redfence;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Gives the holder of an exclusive lock fenced access to one row of a table. It doesn't commit, and isn't thread-safe.
 *
 * <p>A rollback undoes the fence of a read. Writes then throw {@link OldTokenException} until the object has repeated all its reads.
 * Use one object at a time for a row: it can't tell its own fence from one that another statement has raised to the same token.
 */
public final class Row {
    private static final String PART = "(?:[\\p{L}_][\\p{L}\\p{N}_]*|\"[^\"\\\\\\x00]+\")";
    private static final Pattern IDENTIFIER = Pattern.compile(PART + "(?:\\." + PART + ")*");

    private final Connection db;
    private final String table;
    private final String keyColumn;
    private final Object key;
    private final String tokenColumn;
    private final long token;
    /** The columns that were read, and whether the fence of each read may still stand. */
    private final Map<String, Boolean> reads = new HashMap<>();

    /** Uses the columns id and token. */
    public Row(Connection db, String table, Object key, long token) {
        this(db, table, "id", key, "token", token);
    }

    /** keyColumn is the primary key. tokenColumn is a bigint with the highest token that the row has seen, or NULL. */
    public Row(Connection db, String table, String keyColumn, Object key, String tokenColumn, long token) {
        if (token < 1) {
            throw new IllegalArgumentException("not a fencing token: " + token);
        }
        this.db = db;
        this.table = identifier(table);
        this.keyColumn = identifier(keyColumn);
        this.key = Objects.requireNonNull(key, "key");
        this.tokenColumn = identifier(tokenColumn);
        this.token = token;
    }

    /** Raises the fence to the token, and returns the columns by the given names. Throws {@link OldTokenException}. */
    public Map<String, Object> read(String... columns) throws SQLException {
        List<String> names = columns.length == 0 ? List.of(tokenColumn) : Stream.of(columns).map(Row::identifier).toList();
        // If the fence of the earlier reads is gone, they are stale, but the token may be valid.
        require(reads.containsValue(true) && update(Map.of(), true) || update(Map.of(), false));
        // Not every database has RETURNING. The condition shows that no later holder came between the two statements.
        String sql = names.stream().map(this::qualified).collect(Collectors.joining(", ", "SELECT ", " FROM " + table)) + where(true);
        try (PreparedStatement statement = db.prepareStatement(isMySql() ? sql + " FOR UPDATE" : sql)) {
            ResultSet row = bind(statement, Stream.of(key, token)).executeQuery();
            require(row.next());
            Map<String, Object> values = new LinkedHashMap<>();
            for (int i = 0; i < names.size(); i++) {
                values.put(names.get(i), row.getObject(i + 1));
            }
            names.forEach(name -> reads.put(name, true));
            return values;
        }
    }

    /**
     * Sets the columns. After a read this requires that read's fence; otherwise it raises the fence.
     * Throws {@link OldTokenException}. After an SQLException the outcome is unknown.
     */
    public void write(Map<String, ?> values) throws SQLException {
        require(!reads.containsValue(false) && update(values, !reads.isEmpty()));
    }

    private boolean update(Map<String, ?> values, boolean raised) throws SQLException {
        Map<String, Object> all = new LinkedHashMap<>(values);
        all.put(tokenColumn, token);
        String assignments = all.keySet().stream().map(column -> identifier(column) + " = ?").collect(Collectors.joining(", "));
        try (PreparedStatement statement = db.prepareStatement("UPDATE " + table + " SET " + assignments + where(raised))) {
            boolean found = bind(statement, Stream.concat(all.values().stream(), Stream.of(key, token))).executeUpdate() > 0
                || matchedWithoutChange();
            reads.replaceAll((column, stands) -> stands && found);
            return found;
        }
    }

    /** With useAffectedRows, MySQL doesn't count a row whose values stay the same. FOR UPDATE reads past the transaction's snapshot. */
    private boolean matchedWithoutChange() throws SQLException {
        if (!isMySql()) {
            return false;
        }
        try (PreparedStatement statement = db.prepareStatement("SELECT 1 FROM " + table + where(true) + " FOR UPDATE")) {
            return bind(statement, Stream.of(key, token)).executeQuery().next();
        }
    }

    private boolean isMySql() throws SQLException {
        return db.getMetaData().getDatabaseProductName().matches("MySQL|MariaDB");
    }

    private String where(boolean raised) {
        return " WHERE " + qualified(keyColumn) + " = ? AND " + (raised ? tokenColumn + " = ?" : "COALESCE(" + tokenColumn + ", 0) <= ?");
    }

    /** Without the table, a column such as user would be SQL's function. */
    private String qualified(String column) {
        return table + "." + column;
    }

    private void require(boolean accepted) {
        if (!accepted) {
            throw new OldTokenException("token " + token + " is old, its read was rolled back, or " + table + " has no such row", null);
        }
    }

    private static PreparedStatement bind(PreparedStatement statement, Stream<Object> values) throws SQLException {
        int index = 0;
        for (Object value : values.toArray()) {
            statement.setObject(++index, value);
        }
        return statement;
    }

    private static String identifier(String name) {
        if (!IDENTIFIER.matcher(name).matches()) {
            throw new IllegalArgumentException("not an SQL identifier: " + name);
        }
        return name;
    }
}
