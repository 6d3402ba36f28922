package secure_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/redfence/redfence/server/secure"
)

// pipeOf returns the name of a pipe that has the content of the files.
func pipeOf(t *testing.T, files ...string) string {
	t.Helper()
	r, w, err := os.Pipe()
	for _, file := range files {
		data, errRead := os.ReadFile(file)
		_, errWrite := w.Write(data)
		err = errors.Join(err, errRead, errWrite)
	}
	if err := errors.Join(err, w.Close()); err != nil {
		t.Fatal(err)
	}
	keptOpen = append(keptOpen, r)
	return fmt.Sprint("/dev/fd/", r.Fd())
}

// keptOpen keeps a later pipe from getting the name of an earlier one.
var keptOpen []*os.File

// TestCredentialsFromPipes: a command connects to several nodes, and reads its credentials for each.
func TestCredentialsFromPipes(t *testing.T) {
	files := issue(t, authority(t, t.TempDir(), "ca"), "ops")
	pair, ca, password := pipeOf(t, files.Cert, files.Key), pipeOf(t, files.CA), pipeOf(t, files.Key)
	for connection := range 2 {
		if _, err := secure.Outgoing(secure.Files{Cert: pair, Key: pair, CA: ca}); err != nil {
			t.Errorf("connection %d: %v", connection, err)
		}
		if text, err := secure.ReadText(password); len(text) == 0 {
			t.Errorf("connection %d has no password: %v", connection, err)
		}
	}
}
