package fence

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrNoRow is returned by [Row] and [Exec] when a statement matches no row: the token is
// old, the row doesn't exist, or the read of a [TrackedRow] was rolled back. It wraps
// [ErrOldToken].
var ErrNoRow = fmt.Errorf("%w, or there is no such row", ErrOldToken)

// An Execer executes a statement. [*sql.DB], [*sql.Conn] and [*sql.Tx] implement it.
type Execer interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// A Querier executes a query that returns one row. [*sql.DB], [*sql.Conn] and [*sql.Tx]
// implement it.
type Querier interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
}

// A Row gives the holder of an exclusive lock fenced access to one row of an SQL table.
// The row keeps its highest token in a bigint column, where NULL means none.
//
//	account := fence.Row{Table: "account", Key: id, Token: grant.Token()}.Track()
//	var balance int64
//	if err := account.Read(ctx, db, "balance", &balance); err != nil {
//		return err
//	}
//	return account.Write(ctx, db, "balance", balance+10)
//
// Each method executes one statement. Outside a transaction, a client that pauses
// between them blocks no other client. For transactions use [Table].
//
// Names of tables and columns are inserted into the statements unescaped, and must not
// come from untrusted input. Row works with PostgreSQL and with SQLite 3.35 or later.
type Row struct {
	Table string // name of the table
	Key   any    // value of the row's primary key
	Token int64  // the holder's fencing token

	KeyColumn   string // name of the primary key column; "id" if empty
	TokenColumn string // name of the token column; "token" if empty
}

// Read raises the row's fence to r.Token and copies the comma-separated columns into
// dest, as [sql.Row.Scan] does. After it, no earlier holder can change the row, unless
// the read is rolled back. Use [Row.Track] if a write follows.
//
// Read returns [ErrNoRow] if the row has a higher token or doesn't exist, and
// [ErrNoToken] if r.Token is less than 1.
func (r Row) Read(ctx context.Context, db Querier, columns string, dest ...any) error {
	return r.read(ctx, db, false, columns, dest)
}

func (r Row) read(ctx context.Context, db Querier, raised bool, columns string, dest []any) error {
	if r.Token < 1 {
		return ErrNoToken
	}
	query := fmt.Sprintf("UPDATE %s SET %s = $1 WHERE %s RETURNING %s", r.Table, r.tokenColumn(), r.condition(1, raised), columns)
	err := db.QueryRowContext(ctx, query, r.Token, r.Key).Scan(dest...)
	if errors.Is(err, sql.ErrNoRows) {
		return ErrNoRow
	}
	return err
}

// Write raises the row's fence to r.Token and sets the comma-separated columns to
// values. It can't tell whether an earlier read was rolled back: use [Row.Track] for
// values that depend on the row.
//
// Write returns the same errors as Read. After any other error the outcome is unknown,
// as with [Exec].
func (r Row) Write(ctx context.Context, db Execer, columns string, values ...any) error {
	return r.write(ctx, db, false, columns, values)
}

func (r Row) write(ctx context.Context, db Execer, raised bool, columns string, values []any) error {
	if r.Token < 1 {
		return ErrNoToken
	}
	params := make([]string, len(values)+1)
	for i := range params {
		params[i] = fmt.Sprint("$", i+1)
	}
	query := fmt.Sprintf("UPDATE %s SET (%s, %s) = (%s) WHERE %s",
		r.Table, columns, r.tokenColumn(), strings.Join(params, ", "), r.condition(len(params), raised))
	return Exec(ctx, db, query, slices.Concat(values, []any{r.Token, r.Key})...)
}

func (r Row) tokenColumn() string { return cmp.Or(r.TokenColumn, "token") }

// condition returns the WHERE clause for a token in parameter n and a key in n+1. If
// raised is true, the fence must already be at the token.
func (r Row) condition(n int, raised bool) string {
	if raised {
		return fmt.Sprintf("%s = $%d AND %s = $%d", cmp.Or(r.KeyColumn, "id"), n+1, r.tokenColumn(), n)
	}
	return fmt.Sprintf("%s = $%d AND (%s IS NULL OR %[3]s <= $%d)", cmp.Or(r.KeyColumn, "id"), n+1, r.tokenColumn(), n)
}

// Exec executes an UPDATE or DELETE whose condition checks the token, and returns
// [ErrNoRow] if it affects no row. Use it for statements that [Row] can't express.
//
// Exec fences only that statement. Before a holder reads a row with SELECT, it must
// raise the fence, and the condition must allow for NULL if the column does:
//
//	UPDATE account SET token = $1 WHERE id = $2 AND (token IS NULL OR token <= $1)
//
// The write after that read must require an equal token, since a rollback lowers the fence:
//
//	UPDATE account SET balance = $1 WHERE id = $2 AND token = $3
//
// Exec sends the statement once. If the connection breaks, it returns the driver's error,
// and the statement may or may not have taken effect.
//
// With MySQL, set clientFoundRows=true. Otherwise a statement that changes no value
// affects no row, and Exec returns ErrNoRow for a valid token.
func Exec(ctx context.Context, db Execer, query string, args ...any) error {
	if pool, ok := db.(*sql.DB); ok {
		// A pool repeats the statement after driver.ErrBadConn, which lib/pq also returns
		// for a statement that has committed. A Conn doesn't.
		conn, err := pool.Conn(ctx)
		if err != nil {
			return err
		}
		defer conn.Close()
		db = conn
	}
	res, err := db.ExecContext(ctx, query, args...)
	if err != nil {
		return err
	}
	n, err := res.RowsAffected()
	if err != nil {
		return err
	}
	if n == 0 {
		return ErrNoRow
	}
	return nil
}
