package fence_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"testing"

	"github.com/redfence/redfence/client/fence"
)

// lostReply is a database whose first statement commits and loses its connection, which
// it reports as lib/pq does. Later statements find a higher token.
type lostReply struct {
	driver.Conn
	statements int
}

func (d *lostReply) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *lostReply) Driver() driver.Driver                        { return nil }
func (d *lostReply) Close() error                                 { return nil }

func (d *lostReply) ExecContext(context.Context, string, []driver.NamedValue) (driver.Result, error) {
	d.statements++
	if d.statements == 1 {
		return nil, driver.ErrBadConn
	}
	return driver.RowsAffected(0), nil
}

// TestWriteIsSentOnce: a write whose reply is lost is neither repeated nor reported as
// rejected.
func TestWriteIsSentOnce(t *testing.T) {
	var d lostReply
	db := sql.OpenDB(&d)
	defer db.Close()
	err := fence.Row{Table: "account", Key: 1, Token: 7}.Write(t.Context(), db, "balance", 110)
	if !errors.Is(err, driver.ErrBadConn) || d.statements != 1 {
		t.Errorf("the statement was sent %d times: %v", d.statements, err)
	}
}
