package console

import "time"

const (
	// PageTimeout is how long a page waits for what it shows.
	PageTimeout = time.Second
	// QueriesMax is how many queries to the node, and to the cluster, may wait at once: without
	// answers they must not pile up.
	QueriesMax = 4
	// StreamsMax is how many open pages get updates at once. Others ask for them every few seconds.
	StreamsMax = 16
	// RequestsMax is how many requests the console has at once, with the open pages: some of the HTTP connections are for probes.
	RequestsMax = 24
	// SessionsMax is how many sessions a page lists.
	SessionsMax = 100
	// LocksMax is how many locks a page lists, up to twice as many if they come together.
	LocksMax = 50

	// namesMax is how many names one search for locks looks at, some 2 ms of the leader's time.
	// searchTime is how long searches go on if few names match, and elsewhereTime how long in all other databases together.
	namesMax      = 1000
	searchTime    = 400 * time.Millisecond
	elsewhereTime = 100 * time.Millisecond
	// refreshMin is how long an open page waits at least before it reads again because of an event, and refreshMax how long it waits for
	// one. Both are longer if its locks took long to find, by refreshShare times that: open pages take little of the leader's time.
	refreshMin   = 500 * time.Millisecond
	refreshMax   = 2 * time.Second
	refreshShare = 20
	// streamWriteTimeout is how long a browser may take to read an update.
	streamWriteTimeout = 10 * time.Second
	// sortTime is how long a sorted list looks at names, and skipMax how many of its locks may come before a page.
	sortTime = 2 * time.Second
	skipMax  = 1000
	// actTimeout is how long the command of a form may take, and formMax how many bytes the form may have.
	actTimeout = 5 * time.Second
	formMax    = 4<<10 + 18*membersMax
	// outcomesMax is how many outcomes of forms a node remembers.
	outcomesMax = 64
	// membersMax is how many members of a collection a break compares. Each takes 18 bytes of the form.
	membersMax = 100_000
	// chartStep is the time between two values of a chart, chartMoments how many it has, an hour's, chartLeast for how many it has room at
	// least, and chartHeight its height.
	chartStep    = 10 * time.Second
	chartMoments = 360
	chartLeast   = 30
	chartHeight  = 60
	// timelineMax is how many holders the timeline of a lock shows, and timelineEventsMax how many of the lock's events a page copies to
	// find them. The console stores no history of its own: it reads the node's, which pubsub.LockEventsKept bounds.
	timelineMax       = 20
	timelineEventsMax = 200
	// timelineWidth is the width of the timeline in SVG units, and timelineBarMin that of the shortest bar, which must stay visible.
	timelineWidth  = 1000
	timelineBarMin = 6
	// overviewMax is how many contended locks and how many incidents the overview shows, and incidentsMax how many incidents of each
	// kind the page of a lock shows.
	overviewMax  = 5
	incidentsMax = 10
	// incidentPageMax is how many incidents their own page lists.
	incidentPageMax = 50
	// contendedMax is among how many contended locks a page looks for a deadlock, and batchMax how many it reads with one request.
	contendedMax = 10_000
	batchMax     = 100
	// historyRefresh is the least time between two broadcast queries for the incidents of a page, and historyWait how long pages wait for
	// one. After that they show the previous result, unless it is older than historyKept. historiesMax bounds the cached results.
	historyRefresh = time.Second
	historyWait    = 200 * time.Millisecond
	historyKept    = 15 * time.Second
	historiesMax   = 64
	// membersTimeout is how long a follower waits for what only its leader knows of the members.
	membersTimeout = 200 * time.Millisecond
	// usersMax is how many users a page names, and nearlyFull the part of a quota from which it marks one.
	usersMax   = 20
	nearlyFull = 0.9
	// eventsMax is how many events a page shows, and holdersMax how many holders of a lock and how
	// many waiters.
	eventsMax  = 50
	holdersMax = 100
	// textMax is how many bytes a page shows of a name or an owner. linkMax is the encoded length up to which a link has a whole name:
	// reverse proxies accept 8 KiB by default. cursorMax is the length up to which the link to the next page may begin at a name, and
	// commandNameMax that up to which a page suggests a command with it.
	textMax        = 128
	linkMax        = 6 << 10
	cursorMax      = 1 << 10
	commandNameMax = 64 << 10
)
