package console

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
	"github.com/redfence/redfence/server/replica"
)

// nodeView is what the page shows of its node.
type nodeView struct {
	Role, Leader, Cluster, Term, Token, Uptime string
	Unleased                                   string // number of keys without a lease, "" for none
}

// memberView is what the page shows of a member of the cluster.
type memberView struct {
	Node, Role, Health, Lag string
	Console, Client, Seats  string // Console is a link, "" for none
	Version                 string
	Disk                    string // free room; "" if it isn't known
	Fault                   string
	Here, Bad               bool
}

// seatView is what the page shows of a seat.
type seatView struct {
	Number    int
	Names     string
	Addresses []string // of each node
}

// readNode fills in what the page shows of the node and its cluster.
func (c *Console) readNode(ctx context.Context, p *page) {
	type state struct {
		status  replica.Status
		ready   error
		loading bool
	}
	s, ok := within(ctx, c.nodeQueries, func() state {
		return state{c.cfg.Backend.Status(), c.cfg.Backend.Ready(), c.cfg.Backend.Loading()}
	})
	p.cliFlags = c.cliFlags(&s.status, p.DB)
	switch {
	case !ok:
		p.Trouble = "This node doesn't answer in time."
		return
	case s.loading:
		p.Trouble = "This node loads its data and doesn't serve yet."
	case s.status.Leader == "" && s.status.Role != replica.RoleStarting && s.status.Role != replica.RoleHalted:
		p.Trouble = "No leader is known: locks can't be acquired or read, and held locks stay held."
		if s.ready != nil { // it names the nodes that don't answer
			p.Trouble += " The node reports: " + s.ready.Error() + "."
		}
	case s.ready != nil:
		p.Trouble = "This node can't serve: " + s.ready.Error() + "."
	}
	p.State, p.Databases = viewNode(&s.status), c.viewDatabases(&s.status, p.DB)
	p.MembersHidden = !c.may("redfence|status")
	if p.MembersHidden {
		return
	}
	if s.status.Role != replica.RoleLeader && s.status.Leader != "" {
		short, cancel := context.WithTimeout(ctx, membersTimeout)
		defer cancel()
		if members, ok := within(short, c.clusterQueries, func() []model.Member { return c.askLeader(short) }); ok {
			mergeMembers(s.status.Members, members)
		}
	}
	p.Members = viewMembers(&s.status, c.visitor.proxied)
	p.Seats = viewSeats(&s.status)
}

// readCluster fills in what only the page of the cluster has.
func (c *Console) readCluster(ctx context.Context, p *page) {
	short, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	disks, _ := within(short, c.clusterQueries, func() map[string]string { return c.askDisks(short) })
	for i := range p.Members {
		p.Members[i].Disk = disks[p.Members[i].Node]
	}
	if !p.MembersHidden {
		p.Proxies = viewProxies(c.cfg.Proxies())
	}
	p.Charts = c.history.views()
	c.readUsage(ctx, p)
}

func viewSeats(st *replica.Status) (views []seatView) {
	for seat := 1; seat < len(st.Keys); seat++ {
		v := seatView{Number: seat, Names: grouped(st.Keys[seat])}
		for _, m := range st.Members {
			if len(m.Seats) >= seat {
				v.Addresses = append(v.Addresses, m.Seats[seat-1])
			}
		}
		views = append(views, v)
	}
	return views
}

// databaseView is a database that has names, or the one that the page is about.
type databaseView struct {
	Number uint8
	Names  string // "" if the visitor may not count them
	Chosen bool
}

func viewNode(st *replica.Status) nodeView {
	n := nodeView{
		Role: st.Role, Leader: st.Leader, Cluster: st.Cluster, Term: grouped(st.Term), Token: strconv.FormatUint(st.Tokens, 10), Uptime: duration(st.Uptime),
	}
	unleased := 0
	for _, c := range st.Counts {
		unleased += c.Keys - c.Leased
	}
	if unleased > 0 {
		n.Unleased = grouped(unleased)
	}
	return n
}

func viewMembers(st *replica.Status, proxied bool) (views []memberView) {
	for i := range st.Members {
		m := (*model.Member)(&st.Members[i])
		v := memberView{
			Node: m.Node, Role: m.Role(), Console: m.ConsoleURL(), Client: m.Client,
			Seats: strings.Join(m.Seats, " "), Version: m.Version, Here: m.Node == st.Node,
		}
		if proxied && isLoopback(m.HTTP) { // the link would lead to the visitor's own machine
			v.Console = ""
		}
		if v.Here && v.Role == replica.RoleFollower {
			v.Role = st.Role // also candidate
		}
		if m.Lag >= 0 {
			v.Lag = grouped(m.Lag)
		}
		switch {
		case m.Diverged != "":
			v.Health, v.Bad = m.Divergence(), true
		case m.Fault != "":
			v.Health, v.Fault, v.Bad = "not ready", m.Fault, true
		case m.ClockFault() != "":
			v.Health, v.Bad = m.ClockFault(), true
		case v.Here:
			v.Health = "this node"
		case st.Leader == "": // only a leader hears from all members
			v.Role, v.Health, v.Bad = "role unknown", "may be unreachable", true
		case m.IsSilent():
			v.Health, v.Bad = "down for "+duration(m.Heard), true
		case m.Heard >= 0:
			v.Health = "reachable"
		default:
			v.Health, v.Bad = "health unknown", true
		}
		views = append(views, v)
	}
	return views
}

// isLoopback reports whether an advertised address can be reached only from its own machine.
func isLoopback(advertised string) bool {
	host := address.Host(advertised)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// viewDatabases counts the names of each database that the visitor may select: those of seats once, as most seats have the same.
func (c *Console) viewDatabases(st *replica.Status, chosen uint8) (views []databaseView) {
	type count struct{ shared, seats int }
	counts := map[uint8]count{chosen: {}}
	for _, space := range st.Counts {
		n := counts[space.DB]
		if space.Space == fsm.SharedSpace {
			n.shared = space.Keys
		} else {
			n.seats = max(n.seats, space.Keys)
		}
		counts[space.DB] = n
	}
	mayCount, mayList := c.may("info", "keyspace"), c.may("lock.list")
	for db, n := range counts {
		switch {
		case !c.maySelect(db):
		case mayCount:
			views = append(views, databaseView{db, grouped(n.shared + n.seats), db == chosen})
		case mayList || db == chosen:
			views = append(views, databaseView{Number: db, Chosen: db == chosen})
		}
	}
	slices.SortFunc(views, func(a, b databaseView) int { return int(a.Number) - int(b.Number) })
	return views
}

// MembersQuery is the broadcast query that only a leader answers: with the members of REDFENCE
// STATUS, since it alone knows how far each one is and when it last heard from it.
const MembersQuery = "members"

// DiskQuery is the broadcast query that every node answers with TellDisk.
const DiskQuery = "disk"

// TellDisk answers DiskQuery: the node, and how many bytes are free and how many there are on the disk of its data. It returns "" if they
// aren't known.
func (c *Console) TellDisk() string {
	free, total, err := c.cfg.Disk()
	if err != nil {
		return ""
	}
	return string(reply.Append(nil, reply.List(reply.String(c.cfg.NodeID), reply.Integer(int64(free)), reply.Integer(int64(total)))))
}

// askDisks returns the free room of each node's disk.
func (c *Console) askDisks(ctx context.Context) map[string]string {
	answers, _ := c.cfg.Backend.Survey(ctx, DiskQuery)
	disks := map[string]string{}
	for _, a := range append(answers, c.TellDisk()) {
		if v, _, err := reply.Decode([]byte(a)); err == nil && len(v.Elems) == 3 {
			disks[v.Elems[0].Str] = size(v.Elems[1].Int) + " of " + size(v.Elems[2].Int)
		}
	}
	return disks
}

// askLeader returns what the leader knows of the members, nothing if it can't be asked.
func (c *Console) askLeader(ctx context.Context) (members []model.Member) {
	answers, _ := c.cfg.Backend.Survey(ctx, MembersQuery)
	for _, a := range answers {
		if v, _, err := reply.Decode([]byte(a)); err == nil {
			members = append(members, model.ParseMembers(v)...)
		}
	}
	return members
}

// mergeMembers copies what only the leader knows to the members that this node knows.
func mergeMembers(members []replica.MemberStatus, fromLeader []model.Member) {
	for _, l := range fromLeader {
		for i := range members {
			if members[i].Node == l.Node && l.Heard >= 0 {
				members[i].Lag, members[i].Heard, members[i].ClockOffset = l.Lag, l.Heard, l.ClockOffset
				members[i].Fault = cmp.Or(members[i].Fault, l.Fault)
			}
		}
	}
}

// cliFlags returns the flags with which redfence connects to a database of this node, as the visitor.
func (c *Console) cliFlags(st *replica.Status, db uint8) (flags string) {
	for _, m := range st.Members {
		if m.Node == st.Node && m.Client != "" {
			flags = " --addr " + shellWord(m.Client)
		}
	}
	if db != 0 {
		flags += " --db " + strconv.Itoa(int(db))
	}
	if user := c.client().User; user != "" {
		flags += " --user " + shellWord(user)
	}
	return flags
}
