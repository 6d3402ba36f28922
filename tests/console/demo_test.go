package console_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
	"github.com/redfence/redfence/tests/internal/process"
)

var rewrite = flag.Bool("rewrite", false, "write docs/console.png")

const (
	// screenshotRows is how many holders the screenshot shows, screenshotWidth its width in pixels, and screenshotMax its size in bytes.
	screenshotRows  = 6
	screenshotWidth = 1200
	screenshotMax   = 150_000
)

// startDemo starts redfence demo, and returns the address of its leader's console.
func startDemo(t *testing.T) string {
	t.Helper()
	_, port, _ := net.SplitHostPort(freeport.Addrs(t, 1)[0])
	cmd := exec.Command(process.Binary(t), "demo", "--json", "--port", port)
	cmd.Env, cmd.Stderr, cmd.SysProcAttr = append(os.Environ(), "TMPDIR="+t.TempDir()), os.Stderr, testenv.ChildAttr()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	})
	var demo struct {
		Nodes []struct {
			HTTP   string
			Leader bool
		}
	}
	if err := json.NewDecoder(out).Decode(&demo); err != nil {
		t.Fatal(err)
	}
	for _, n := range demo.Nodes {
		if n.Leader {
			return n.HTTP
		}
	}
	t.Fatal("the demo has no leader")
	return ""
}

// TestDemo checks that the demo's console has sessions, a Redlock client and an expired lease. With -rewrite it takes the screenshot.
// It doesn't run in parallel, because the demo finds its ports by itself.
func TestDemo(t *testing.T) {
	b := openTabAt(t, startDemo(t))
	b.look("light")
	b.open("/sessions")
	b.says("scheduler", "indexer-1", "user billing")
	b.picture("demo-sessions")
	b.open("/")
	b.says("Redlock on seats", "invoicer", "user warehouse", "Most contended locks", "with next-export")
	b.picture("demo-locks")
	b.open(lockPage("door"))
	b.says("lease expired")
	b.until("a waiter has its user and its time", `/user warehouse.*waiting for \d/s.test(document.querySelector("#lock li")?.innerText)`)
	if *rewrite {
		b.screenshot(filepath.Join("..", "..", "docs", "console.png"))
	}
}

// screenshot writes the top of a lock's page, down to its timeline, once that has screenshotRows holders and an expired lease.
func (b *tab) screenshot(file string) {
	b.t.Helper()
	process.UntilWithin(b.t, time.Minute, "the timeline is filled", func() bool {
		return value[int](b, `document.querySelectorAll("#timeline tbody tr").length`) >= screenshotRows
	})
	b.do(chromedp.EmulateViewport(screenshotWidth, 800))
	b.until("a holder has waiters", `document.querySelector("#timeline .held") && document.querySelector("#lock li")`)
	b.press("Pause")
	height := value[int64](b, `document.getElementById("pause").textContent = "Pause", document.activeElement.blur(),
		Math.floor(document.getElementById("actions").offsetTop)`)
	b.do(chromedp.EmulateViewport(screenshotWidth, height))
	shot, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		b.t.Fatal(err)
	}
	small := compress(b.t, shot)
	if len(small) > screenshotMax {
		b.t.Fatalf("the screenshot has %d bytes, more than %d", len(small), screenshotMax)
	}
	if err := os.WriteFile(file, small, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// compress returns a PNG with a palette of the 256 most frequent colors of the original.
func compress(t *testing.T, original []byte) []byte {
	t.Helper()
	img, err := png.Decode(bytes.NewReader(original))
	if err != nil {
		t.Fatal(err)
	}
	counts, box := map[color.Color]int{}, img.Bounds()
	for y := range box.Dy() {
		for x := range box.Dx() {
			counts[img.At(x, y)]++
		}
	}
	colors := slices.SortedFunc(maps.Keys(counts), func(a, b color.Color) int { return counts[b] - counts[a] })
	paletted := image.NewPaletted(box, colors[:min(len(colors), 256)])
	draw.Draw(paletted, box, img, box.Min, draw.Src)
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, paletted); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}
