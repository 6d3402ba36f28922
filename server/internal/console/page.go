package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html/template"
	"io"
)

// view is a kind of page. It consists of parts: elements with these ids, which templates of the same names write. An open page gets those
// that have changed.
type view struct {
	Title string
	parts []string
	read  func(*Console, context.Context, *page)
	still bool // it stays as it is while it is open
}

// views has the pages by their paths.
var views = map[string]*view{
	"/": {
		Title: "Locks", parts: []string{"header", "trouble", "health", "search", "incidents", "contended", "list"},
		read: (*Console).readOverview,
	},
	"/incidents": {Title: "Incidents", parts: []string{"header", "trouble", "filter", "incidents"}, read: (*Console).readIncidentPage},
	"/cluster":   {Title: "Cluster", parts: []string{"header", "trouble", "members", "proxies", "users", "charts", "seats"}, read: (*Console).readCluster},
	"/sessions":  {Title: "Sessions", parts: []string{"header", "trouble", "sessions"}, read: (*Console).readSessions},
	"/events":    {Title: "Events", parts: []string{"header", "trouble", "filter", "events"}, read: (*Console).readEvents},
}

// searchPage has the results of a search for locks.
var searchPage = view{Title: "Locks", parts: []string{"header", "trouble", "health", "search", "list", "incidents"}, read: (*Console).readOverview}

// lockPage is the page of one lock, confirmPage asks whether to do something with it, and noLockPage says why neither can be shown.
var (
	lockPage = view{
		parts: []string{"header", "trouble", "lock", "deadlock", "polling", "timeline", "actions", "incidents", "events"},
		read:  (*Console).readLockWithIncidents,
	}
	confirmPage = view{parts: []string{"header", "trouble", "confirm"}, read: (*Console).readLock, still: true}
	noLockPage  = view{Title: "Lock", parts: []string{"header", "trouble"}, read: func(*Console, context.Context, *page) {}, still: true}
)

// page has what the templates show.
type page struct {
	*query
	Node, Version string
	User          string // that has logged in, "" for none
	Trouble       string // why the node doesn't serve
	State         nodeView
	Members       []memberView
	MembersHidden bool // the visitor may not see the members and the seats

	// Of the page of locks.
	Databases []databaseView
	List      lockList
	Elsewhere []otherDatabase

	// Of the page of a lock.
	Name        string
	Held        *lockView // nil if the lock is free
	Problem     string    // why it isn't known
	Command     string    // the command that breaks the lock, or explains a value; "" if the name is too long
	Limited     bool      // there may be locks that the visitor may not read
	SeesWaiters bool      // also those outside the queue
	MayAsk      bool
	MayBreak    bool
	Outcome     string // what a form has done
	Refused     string // why a form had no effect
	Timeline    timelineView
	Deadlock    []waitView

	// Of both.
	Contended []contentionView
	Incidents incidentList

	Proxies  []proxyView
	Usage    usageView
	Charts   []chartView
	Seats    []seatView
	Sessions sessionList
	Events   []eventView
	Covered  coverage // of Events and Timeline
	NoEvents string   // why both are unavailable

	cliFlags string // see Console.cliFlags
	clock    eventClock
}

// Title returns the heading of the browser's window.
func (p *page) Title() string {
	if p.Name != "" {
		return p.Name
	}
	return p.view.Title
}

// Live reports whether the page gets updates.
func (p *page) Live() bool { return !p.view.still }

// Views returns the pages to navigate to.
func (p *page) Views() []navigation {
	list := []navigation{
		{"./", "Locks", false}, {"./incidents", "Incidents", false}, {"./cluster", "Cluster", false}, {"./sessions", "Sessions", false},
		{"./events", "Events", false},
	}
	for i := range list {
		list[i].Here = list[i].Name == p.view.Title
	}
	return list
}

// navigation is a link to a page.
type navigation struct {
	Link, Name string
	Here       bool
}

// part writes one part of the page.
func (p *page) part(name string) (template.HTML, error) {
	var out bytes.Buffer
	err := templates.ExecuteTemplate(&out, name, p)
	return template.HTML(out.String()), err
}

// write writes the whole page.
func (p *page) write(w io.Writer) error {
	var parts []template.HTML
	for _, name := range p.view.parts {
		part, err := p.part(name)
		if err != nil {
			return err
		}
		parts = append(parts, part)
	}
	return templates.ExecuteTemplate(w, "page", struct {
		*page
		Header template.HTML
		Parts  []template.HTML
	}{p, parts[0], parts[1:]})
}

//go:embed pages
var pages embed.FS

func asset(name string) string {
	text, err := pages.ReadFile("pages/" + name)
	if err != nil {
		panic(err) // the binary was built without it
	}
	return string(text)
}

var style, script = asset("style.css"), asset("live.js")

// securityPolicy lets a browser run and load only what the page itself brings. Whatever a name
// could add to the page would be neither the style nor the script with these hashes.
var securityPolicy = "default-src 'none'; style-src " + hashSource(style) + "; script-src " + hashSource(script) +
	"; connect-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

func hashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}

// templates escape everything but the style and the script, which must stay as they were hashed.
var templates = template.Must(template.New("console").Funcs(template.FuncMap{
	"style":  func() template.HTML { return template.HTML("<style>" + style + "</style>") },
	"script": func() template.HTML { return template.HTML("<script>" + script + "</script>") },
}).ParseFS(pages, "pages/*.html"))
