package fence

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"
)

// A Table fences SQL transactions. It keeps the highest token of each resource name in
// a separate table, so the protected rows need no token column. It works with
// PostgreSQL 9.6 or later and with SQLite 3.24 or later.
//
// Above the isolation level read committed, PostgreSQL fails [Table.Pass] with error 40001
// if a concurrent transaction has passed the fence and committed. The token may still be
// valid: retry the whole transaction with it.
//
// The zero value uses the table redfence_fence.
type Table struct {
	// Name is the table's name, with schema and quotes if needed. It is inserted into
	// statements unescaped.
	Name string

	// IdleTimeout is how long PostgreSQL waits for the client during a fenced
	// transaction before it closes the connection and rolls back. A paused client can't
	// roll back, and its transaction blocks the next holder until then.
	//
	// If zero, the connection's idle_in_transaction_session_timeout applies, or
	// DefaultIdleTimeout if that is disabled. If negative, no timeout is set.
	//
	// For a client that pauses in the middle of a large result, the timeout needs a TCP
	// connection to PostgreSQL 12 or later on Linux 5.11 or later.
	//
	// Neither this timeout nor statement_timeout applies to a client that pauses in
	// COPY FROM STDIN. It blocks the next holder until pg_terminate_backend closes its
	// connection. COPY into a temporary table before Pass, and INSERT from it afterwards.
	//
	// SQLite has no such timeout: a paused transaction blocks all writers. Use Row there.
	IdleTimeout time.Duration
}

func (t Table) name() string { return cmp.Or(t.Name, "redfence_fence") }

// Schema returns the statement that creates the table, for use in a migration.
func (t Table) Schema() string {
	return "CREATE TABLE IF NOT EXISTS " + t.name() + " (name varchar(255) PRIMARY KEY, token bigint NOT NULL)"
}

// Create creates the table if it doesn't exist.
func (t Table) Create(ctx context.Context, db Execer) error {
	_, err := db.ExecContext(ctx, t.Schema())
	return err
}

// Do begins a transaction, calls [Table.Pass] and then f, and commits. If either returns
// an error, Do rolls back and returns that error. It doesn't call f for an old token.
//
// Read the resource inside f. A value that was read before Do is not fenced, nor is
// one from an attempt that was rolled back.
func (t Table) Do(ctx context.Context, db *sql.DB, name string, token int64, f func(tx *sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	// Rollback does nothing after a commit, and an earlier error is more useful than its own.
	defer func() { _ = tx.Rollback() }()
	if err := t.Pass(ctx, tx, name, token); err != nil {
		return err
	}
	if err := f(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// Pass raises the fence of name to token within tx, and applies t.IdleTimeout to tx.
// Call it before the transaction's first read and first savepoint, since a rollback to an
// earlier savepoint undoes the fence. Other holders wait until tx ends.
//
// Pass returns [ErrOldToken] if a higher token is recorded, and [ErrNoToken] if token is
// less than 1. The caller must roll back after any error.
func (t Table) Pass(ctx context.Context, tx *sql.Tx, name string, token int64) error {
	if token < 1 {
		return ErrNoToken
	}
	// SQLite rejects this statement and continues. In PostgreSQL a failure aborts the
	// transaction, so raise fails too: the row is never locked without a timeout.
	timeoutErr := t.setTimeout(ctx, tx)
	err := t.raise(ctx, tx, name, token)
	if err != nil && timeoutErr != nil && !errors.Is(err, ErrOldToken) {
		return fmt.Errorf("%w (setting the idle timeout: %v)", err, timeoutErr)
	}
	return err
}

// setTimeouts ends a transaction whose client sends nothing, or stops reading a result.
// A setting that is already enabled is replaced only if $2 is true. One that an older
// server lacks is skipped.
const setTimeouts = `SELECT set_config(column1, $1, true)
FROM (VALUES ('idle_in_transaction_session_timeout'), ('tcp_user_timeout')) AS settings
WHERE current_setting(column1, true) = '0' OR $2 AND current_setting(column1, true) IS NOT NULL`

func (t Table) setTimeout(ctx context.Context, tx *sql.Tx) error {
	if t.IdleTimeout < 0 {
		return nil
	}
	millis := min(max(cmp.Or(t.IdleTimeout, DefaultIdleTimeout).Milliseconds(), 1), math.MaxInt32)
	_, err := tx.ExecContext(ctx, setTimeouts, strconv.FormatInt(millis, 10), t.IdleTimeout > 0)
	return err
}

func (t Table) raise(ctx context.Context, db Execer, name string, token int64) error {
	err := Exec(ctx, db, "INSERT INTO "+t.name()+" AS fence (name, token) VALUES ($1, $2) "+
		"ON CONFLICT (name) DO UPDATE SET token = excluded.token WHERE coalesce(fence.token, 0) <= excluded.token", name, token)
	if errors.Is(err, ErrNoRow) {
		return fmt.Errorf("%w: %d", ErrOldToken, token)
	}
	return err
}

// Forget deletes the token of name. Call it only for a resource that no longer exists,
// because the fence then accepts any token.
func (t Table) Forget(ctx context.Context, db Execer, name string) error {
	_, err := db.ExecContext(ctx, "DELETE FROM "+t.name()+" WHERE name = $1", name)
	return err
}

// Store returns a [Store] that keeps its tokens in the table, which must exist.
func (t Table) Store(db *sql.DB) Store { return tableStore{t, db} }

type tableStore struct {
	table Table
	db    *sql.DB
}

func (s tableStore) Raise(ctx context.Context, name string, token int64) error {
	if token < 1 {
		return ErrNoToken
	}
	return s.table.raise(ctx, s.db, name, token)
}
