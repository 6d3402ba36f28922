// Package printable shows texts that users chose, such as names of locks, on terminals and web pages.
//
// It guarantees that a text moves no cursor, begins no line and doesn't change the order of the characters around it, and that
// redis-cli --quoted-input decodes a text in quotes. All functions are pure.
package printable
