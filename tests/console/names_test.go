package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/redfence/redfence/tests/internal/process"
)

// hostileNames would be elements, scripts, other texts or other addresses if a page took them for more than text.
var hostileNames = []string{
	`<img src=x onerror="document.title='run'">`, `"><script>document.title='run'</script>`, `'><svg/onload=document.title='run'>`,
	"</title></style></script></textarea><h1>big</h1>", "{{.Node}}&amp;&lt;", "\x00\x1b[31mred\r\nline\x7f\u0085",
	"admin\u202ecod.exe", "zero\u200bwidth",
	"замок-склад", "庫存鎖", "قفل", "🔒", "\xff\xfe", " two  blanks ", "a/../b?lock=c&do=break#d",
}

// noteMost is how many bytes a note may have.
const noteMost = 256

// TestNames: whatever bytes a name, a client name, an owner or a note has, the pages show them as text, and lead to the lock.
func TestNames(t *testing.T) {
	t.Parallel()
	node := process.Start(t, 1).Nodes[0]
	client := node.Redis()
	send(t, client, "CLIENT SETNAME "+hostileNames[2])
	tokens := map[string]bool{}
	for _, name := range append(hostileNames, strings.Join(hostileNames, "")) {
		reply := command(t, client, "LOCK.ACQUIRE", name, "owner of "+name, 600_000, "NOTE", name[:min(len(name), noteMost)]).([]any)
		tokens[fmt.Sprint(reply[0])] = true
	}
	b := openTab(t, node)
	b.open("/")
	b.harmless()
	links := value[map[string]string](b, `Object.fromEntries([...document.querySelectorAll("#list tbody tr")].map(row =>
		[row.querySelector("td[data-label=Token]").textContent, row.querySelector("a").href]))`)
	if len(links) != len(tokens) {
		t.Errorf("the page has %d locks, want %d:\n%s", len(links), len(tokens), b.text())
	}
	for token, link := range links {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, link, nil)
		if err != nil {
			t.Fatal(err)
		}
		if status, page := answer(t, r); status != http.StatusOK || !tokens[token] || !strings.Contains(page, ">"+token+"<") {
			t.Errorf("%s doesn't lead to the lock with the token %s: status %d", link, token, status)
		}
	}
	all := lockPage(strings.Join(hostileNames, ""))
	for _, path := range []string{all, all + "&do=break", "/events", "/?match=%22%3E%3Cscript%3E"} {
		b.open(path)
		b.says("owner of")
		b.harmless()
	}
	if got := b.troubles(); got != nil {
		t.Errorf("the browser reports:\n%s", strings.Join(got, "\n"))
	}
}

// harmless fails the test if a text added elements to the page, ran, or can change the text around it.
func (b *tab) harmless() {
	b.t.Helper()
	elements := `document.querySelectorAll("img, h1 ~ h1, main h1, main script, main style, main svg:not(.track > svg)").length`
	if value[bool](b, `document.title === "run" || `+elements+` > 0`) {
		b.t.Errorf("a name is more than text at %s", value[string](b, "location.href"))
	}
	for _, where := range []string{"document.body.textContent", "document.title"} {
		bad := `(` + where + `
			.match(/[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u200b-\u200f\u202a-\u202e\u2066-\u2069]/g) || [])
			.map(c => c.codePointAt(0).toString(16))`
		if got := value[[]string](b, bad); len(got) > 0 {
			b.t.Errorf("%s has the control characters %v at %s", where, got, value[string](b, "location.href"))
		}
	}
}
