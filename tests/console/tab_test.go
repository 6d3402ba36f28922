package console_test

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"

	"github.com/redfence/redfence/tests/internal/process"
)

// tab is a window of the browser with cookies and passwords of its own. Only its test may use it.
type tab struct {
	t    *testing.T
	ctx  context.Context
	host string // that its pages may ask
	seen
}

// seen has what a tab has asked for, and what went wrong.
type seen struct {
	mu       sync.Mutex
	requests map[network.RequestID]string
	problems []string
}

// openTab opens a tab for the console of a node.
func openTab(t *testing.T, node *process.Node) *tab {
	t.Helper()
	return openTabAt(t, node.HTTP)
}

// openTabAt opens a tab for the console at a host and port.
func openTabAt(t *testing.T, host string) *tab {
	t.Helper()
	browser, err := startBrowser()
	if err != nil {
		t.Fatal(err)
	}
	b := &tab{t: t, host: host, seen: seen{requests: map[network.RequestID]string{}}}
	ctx, cancel := chromedp.NewContext(browser, chromedp.WithNewBrowserContext(), chromedp.WithListener(b.hear))
	t.Cleanup(cancel)
	b.ctx = ctx
	if err := chromedp.Do(ctx); err != nil {
		t.Fatal(err)
	}
	return b
}

// hear notes what the browser reports of the tab.
func (b *tab) hear(event any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	problem := func(format string, args ...any) { b.problems = append(b.problems, fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case *network.EventRequestWillBeSent:
		b.requests[e.RequestID] = e.Request.URL
		if u, err := url.Parse(e.Request.URL); err != nil || u.Host != b.host && u.Scheme != "data" {
			problem("a request to another host: %s", e.Request.URL)
		}
	case *network.EventResponseReceived:
		if e.Response.Status >= 400 {
			problem("%d for %s", e.Response.Status, e.Response.URL)
		}
	case *network.EventLoadingFailed:
		if !e.Canceled { // by leaving the page
			problem("%s for %s", e.ErrorText, b.requests[e.RequestID])
		}
	case *runtime.EventConsoleAPICalled:
		problem("the page wrote to the console: %s", e.Type)
	case *runtime.EventExceptionThrown:
		problem("an error of the script: %s %s", e.ExceptionDetails.Text, e.ExceptionDetails.Exception.Description)
	case *log.EventEntryAdded:
		problem("the browser complains: %s %s", e.Entry.Text, e.Entry.URL)
	}
}

// troubles returns what went wrong since the last call.
func (b *tab) troubles() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	out := b.problems
	b.problems = nil
	return out
}

// do runs actions, which must succeed in time.
func (b *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, process.Wait)
	defer cancel()
	if err := chromedp.Do(ctx, actions...); err != nil {
		b.t.Fatalf("%v; the page says:\n%s", err, b.text())
	}
}

// open opens a page of the node.
func (b *tab) open(path string) {
	b.t.Helper()
	b.do(chromedp.Navigate("http://" + b.host + path))
}

// login opens a page as a user.
func (b *tab) login(user, password, path string) {
	b.t.Helper()
	b.do(chromedp.Navigate("http://" + url.UserPassword(user, password).String() + "@" + b.host + path))
}

// evaluate returns the value of a JavaScript expression.
func evaluate[T any](b *tab, expression string) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, process.Wait)
	defer cancel()
	return chromedp.Run(ctx, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// value is evaluate for an expression that must have a value.
func value[T any](b *tab, expression string) T {
	b.t.Helper()
	v, err := evaluate[T](b, expression)
	if err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
	return v
}

// text returns what a person reads.
func (b *tab) text() string {
	text, err := evaluate[string](b, `document.body ? document.body.innerText : ""`)
	if err != nil {
		return err.Error()
	}
	return text
}

// until waits until a JavaScript expression is true. The page may be loading meanwhile.
func (b *tab) until(what, expression string) {
	b.t.Helper()
	defer b.shown(what)()
	process.Until(b.t, what, func() bool {
		ok, err := evaluate[bool](b, "!!("+expression+")")
		return err == nil && ok
	})
}

// says waits until the page says all of some texts.
func (b *tab) says(texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.until("the page says "+strconv.Quote(text), "document.body.innerText.includes("+strconv.Quote(text)+")")
	}
}

// silent waits until the page doesn't say a text.
func (b *tab) silent(text string) {
	b.t.Helper()
	b.until("the page doesn't say "+strconv.Quote(text),
		"document.readyState === 'complete' && !document.body.innerText.includes("+strconv.Quote(text)+")")
}

// shown returns a function that logs the page if the test ends before it is called.
func (b *tab) shown(what string) func() {
	began, failed := time.Now(), b.t.Failed()
	return func() {
		if b.t.Failed() && !failed {
			b.t.Logf("%s, after %v the page says:\n%s", what, time.Since(began).Round(time.Millisecond), b.text())
		}
	}
}

// press clicks on the link or button with a text, once it is there.
func (b *tab) press(text string) {
	b.t.Helper()
	path := fmt.Sprintf(`//*[self::a or self::button][normalize-space()=%q]`, text)
	b.do(chromedp.Click(path))
}

// keys types keys into whatever has the focus.
func (b *tab) keys(keys string) {
	b.t.Helper()
	b.do(chromedp.KeyEvent(keys))
}
