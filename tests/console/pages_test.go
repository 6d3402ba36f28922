package console_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"github.com/redfence/redfence/tests/internal/process"
)

// onPages has the pages by the names of their pictures, and what each says of the locks that fill has taken.
var onPages = map[string]struct {
	path string
	says []string
}{
	"locks": {"/", []string{"invoices:2026", "worker-17", "nightly run of the invoices",
		"cron:cleanup", "no lease", "reports", "redlock:stock", "n1", "n2", "n3", "Latest incidents", "Most contended locks"}},
	"incidents":     {lockPage("payroll"), []string{"This lock is free", "possible overlap", "deleted", "by cleanup-job"}},
	"lock":          {lockPage("invoices:2026"), []string{"invoices:2026", "worker-17", "worker-18", "billing", "Break lock", "redfence break"}},
	"history":       {lockPage("deploy"), []string{"Recent holders", "holding", "lease expired", "broken", "released", "The history goes back to"}},
	"seats":         {lockPage("redlock:stock"), []string{"Redlock on seats", "Votes on the seats"}},
	"break":         {lockPage("invoices:2026") + "&do=break", []string{"invoices:2026", "worker-17", "Break lock", "Back to the lock"}},
	"all-incidents": {"/incidents", []string{"payroll", "possible overlap", "deploy"}},
	"search":        {"/?match=PAY", []string{"No held lock matches", "Latest incidents that match", "payroll"}},
	"deadlock":      {lockPage("account:a"), []string{"Possible deadlock", "transfer-b"}},
	"long-owner":    {lockPage("checksum") + "&do=break", []string{"0123456789abcdef", "Break lock"}},
	// The first values of the charts come after some seconds.
	"cluster":  {"/cluster", []string{"n1", "n2", "n3", "leader", "follower", "Seats", "Grants per second"}},
	"sessions": {"/sessions", []string{"scheduler"}},
	"events":   {"/events", []string{"grant", "invoices:2026", "worker-17"}},
}

// looks are the ways in which people see a page.
var looks = map[string]struct {
	scheme        string
	width, height int64
}{
	"light":      {"light", 1280, 800},
	"dark":       {"dark", 1280, 800},
	"phone":      {"light", 390, 844},
	"phone-dark": {"dark", 390, 844},
}

// pages: each page has what the cluster knows, and asks nothing of other hosts. People who don't see well can read it, in each look.
func pages(t *testing.T, cluster *process.Cluster) {
	node := cluster.Others(cluster.Leader())[0]
	for name, page := range onPages {
		t.Run(name, func(t *testing.T) {
			b := openTab(t, node)
			b.open(page.path)
			b.says(page.says...)
			b.inspect(name)
		})
	}
}

// inspect checks the open page in each look, and writes its pictures.
func (b *tab) inspect(name string) {
	t := b.t
	for look := range looks {
		b.look(look)
		b.picture(name + "-" + look)
		if wide := value[int](b, "document.documentElement.scrollWidth - document.documentElement.clientWidth"); wide > 0 {
			t.Errorf("%s: the page is %d pixels wider than the window", look, wide)
		}
		if low := value[float64](b, lowestNavigation); looks[look].width < 500 && low < 44 {
			t.Errorf("%s: a navigation link is only %v pixels high", look, low)
		}
		if covered := value[[]string](b, coveredTexts); len(covered) > 0 {
			t.Errorf("%s: texts cover one another: %q", look, covered)
		}
		if findings := b.findings(); len(findings) > 0 {
			t.Errorf("%s: axe-core finds:\n%s", look, strings.Join(findings, "\n"))
		}
	}
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}

// lowestNavigation is an expression for the least height of the navigation links.
const lowestNavigation = `Math.min(...[...document.querySelectorAll("nav a")].map(a => a.offsetHeight))`

// coveredTexts is an expression for the texts of a page that stand on others.
const coveredTexts = `(texts => texts.filter(a => texts.some(b => a !== b &&
	Math.min(a.box.right, b.box.right) - Math.max(a.box.left, b.box.left) > 2 &&
	Math.min(a.box.bottom, b.box.bottom) - Math.max(a.box.top, b.box.top) > 4
)).map(a => a.text))([...document.querySelectorAll("body *")]
	.filter(e => !e.children.length && e.innerText?.trim() && !e.closest("thead, select, [hidden]"))
	.map(e => ({text: e.innerText, box: e.getBoundingClientRect()})))`

// look shows the page in one of the looks.
func (b *tab) look(name string) {
	b.t.Helper()
	l := looks[name]
	b.do(chromedp.EmulateViewport(l.width, l.height), chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: l.scheme}},
		})
		return err
	}))
	b.until("the page is "+l.scheme, fmt.Sprintf("matchMedia('(prefers-color-scheme: %s)').matches && innerWidth === %d", l.scheme, l.width))
}

// made is the folder of everything that the make targets make.
var made = filepath.Join("..", "..", "tmp")

// picture writes a picture of the whole page, for people to look at.
func (b *tab) picture(name string) {
	b.t.Helper()
	png, err := chromedp.Run(b.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		b.t.Fatal(err)
	}
	folder := filepath.Join(made, "console")
	if err := os.MkdirAll(folder, 0o755); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(folder, name+".png"), png, 0o644); err != nil {
		b.t.Fatal(err)
	}
}

// axe returns the source of axe-core, which looks for what keeps people from reading and using a page.
var axe = sync.OnceValues(func() (string, error) {
	source, err := os.ReadFile(filepath.Join(made, "axe", "node_modules", "axe-core", "axe.min.js"))
	return string(source), err
})

// findings returns the serious and critical findings of axe-core.
func (b *tab) findings() []string {
	b.t.Helper()
	source, err := axe()
	if err != nil {
		b.t.Fatalf("make console installs axe-core: %v", err)
	}
	if !value[bool](b, "!!window.axe") {
		value[bool](b, source+"\n;true")
	}
	return value[[]string](b, `axe.run({resultTypes: ["violations"]}).then(r => r.violations.filter(v => /serious|critical/.test(v.impact))
		.flatMap(v => v.nodes.map(n => v.impact + ", " + v.id + ": " + n.failureSummary.replace(/\s+/g, " ") + " " + n.html)))`)
}
