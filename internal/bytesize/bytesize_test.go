package bytesize

import "testing"

func TestUnits(t *testing.T) {
	for text, want := range map[string]Size{
		"0": 0, "100": 100, "100b": 100, "1k": 1000, "1kb": 1024, "512M": 512e6, "1GB": 1 << 30,
		"1GiB": 1 << 30, "512Mi": 512 << 20, "64 MiB": 64 << 20, "64 mb": 64 << 20, "1ki": 1024, "1.5Gi": 3 << 29, "0.1k": 100,
		"1T": 1e12, "2TiB": 2 << 40, "010Mi": 10 << 20, " 1Gi\r": 1 << 30, "0Mi": 0,
	} {
		var got Size
		if err := got.Set(text); err != nil || got != want {
			t.Errorf("%q is %d (%v), want %d", text, got, err, want)
		}
		if again, ok := ParseRedis(got.String()); !ok || again != want {
			t.Errorf("%q is printed as %s", text, got)
		}
	}
	for _, text := range []string{"", "Mi", "-1Gi", "1.5", "1,5Gi", "1.Gi", "1e3", "1ib", "1Gbit", "50%", "0.0001k", "9999999Ti", "99999999999999999999Gi"} {
		if got := Size(0); got.Set(text) == nil {
			t.Errorf("%q is accepted as %d", text, got)
		}
	}
}

// TestUnitsOfEntriesStay checks that the state machine refuses what nodes of an older release refuse.
func TestUnitsOfEntriesStay(t *testing.T) {
	for _, text := range []string{"1GiB", "512Mi", "1.5gb", "1tb", "1 mb"} {
		if _, ok := ParseRedis(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}
