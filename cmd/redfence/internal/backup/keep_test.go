package backup

import (
	"os"
	"testing"
	"time"
)

// TestBackupsOfOneSecond checks that a backup replaces neither a running nor a complete one, which may be another cluster's.
func TestBackupsOfOneSecond(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	first, reservation, err := datedFile(dir, now)
	if err != nil {
		t.Fatal(err)
	}
	second, _, err := datedFile(dir, now)
	if err != nil || second <= first {
		t.Errorf("while %s is written: %s, %v", first, second, err)
	}
	if err := os.Rename(reservation, first); err != nil {
		t.Fatal(err)
	}
	third, _, err := datedFile(dir, now)
	if err != nil || third <= second {
		t.Errorf("beside %s and %s: %s, %v", first, second, third, err)
	}
}
