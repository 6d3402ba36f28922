package terminal

import "testing"

// What other machines say is data: it neither moves the cursor nor becomes a command.
func TestNamesAreData(t *testing.T) {
	if got, want := Safe("n1\x1b[2J"), `"n1\x1b[2J"`; got != want {
		t.Errorf("shown: %s, want %s", got, want)
	}
	if got, want := ShellLine([]string{"redfence", "--node-id", "n1;it's", "[::1]:1", ""}), `redfence --node-id 'n1;it'\''s' '[::1]:1' ''`; got != want {
		t.Errorf("as a command: %s, want %s", got, want)
	}
}
