// Package terminal formats texts, tables and JSON for a terminal, and refreshes a screen in place.
//
// It guarantees that no text of a user moves the cursor or breaks a column, and that nothing is cut where the output isn't a
// terminal. It knows nothing of locks or nodes. Read table.go first.
package terminal
