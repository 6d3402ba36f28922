// Package console_test drives the web console in a real browser, as a person does: by its links, buttons and keys, on real nodes.
// It is a module of its own, so that the driver of the browser stays out of the product's graph.
package console_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/redfence/redfence/tests/internal/process"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if stopBrowser != nil {
		stopBrowser()
	}
	process.Cleanup()
	os.Exit(code)
}

// browserNames are the names of Chromium on PATH.
var browserNames = []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"}

func browserPath() (string, error) {
	if path := os.Getenv("CHROMIUM"); path != "" {
		return path, nil
	}
	for _, name := range browserNames {
		if path, err := exec.LookPath(name); err == nil {
			return path, nil
		}
	}
	return "", fmt.Errorf("these tests need Chromium: install it, or set CHROMIUM to its path; none of %q is on PATH", browserNames)
}

var stopBrowser context.CancelFunc

// startBrowser starts the browser that all tests share. It finds no other host than this one, whatever a page or the browser itself wants.
var startBrowser = sync.OnceValues(func() (context.Context, error) {
	path, err := browserPath()
	if err != nil {
		return nil, err
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path),
		chromedp.Flag("disable-gpu", true),
		chromedp.Flag("disable-lcd-text", true), // colored edges of letters make the pictures larger
		chromedp.Flag("disable-quic", true),
		chromedp.Flag("explicitly-allowed-ports", "10080"), // freeport may give a node this port, which Chromium reserves for Amanda
		chromedp.Flag("ignore-certificate-errors", true),   // the tests' own CA
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP "+proxyHost+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"),
	)
	allocator, stop := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, _ := chromedp.NewContext(allocator)
	stopBrowser = stop
	return ctx, chromedp.Do(ctx)
})
