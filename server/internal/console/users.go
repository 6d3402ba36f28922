package console

import (
	"context"
	"strconv"

	"github.com/redfence/redfence/internal/bytesize"
	"github.com/redfence/redfence/server/model"
)

// usageView is what the page shows of the users.
type usageView struct {
	Nodes int64 // whose connections are counted
	Users []userView
}

// userView is what the page shows of one user. A quota is "" if there is none.
type userView struct {
	Name                    string
	Deleted                 bool
	Memory, Connections     string
	MemoryQuota, ConnsQuota string
	MemoryFull, ConnsFull   bool
}

// readUsage fills in the heaviest users, if the visitor may see them.
func (c *Console) readUsage(ctx context.Context, p *page) {
	if c.visitor.Provisional != nil || !c.may("redfence|usage") {
		return
	}
	usage, _ := within(ctx, c.clusterQueries, func() model.Usage { return c.cfg.Usage(ctx) })
	p.Usage.Nodes = usage.Nodes
	for _, u := range usage.Heaviest(usersMax) {
		v := userView{
			Name: visible(u.User, textMax), Deleted: u.Deleted, Memory: size(u.Memory), Connections: grouped(u.Connections),
			MemoryFull: u.MemoryShare() >= nearlyFull, ConnsFull: u.ClientsShare() >= nearlyFull,
		}
		if u.MaxMemory > 0 {
			v.MemoryQuota = percent(u.MemoryShare()) + " of " + bytesize.Size(u.MaxMemory).String()
		}
		if u.MaxClients > 0 {
			v.ConnsQuota = percent(u.ClientsShare()) + " of " + grouped(u.MaxClients)
		}
		p.Usage.Users = append(p.Usage.Users, v)
	}
}

func percent(share float64) string { return strconv.FormatFloat(100*share, 'f', 0, 64) + "%" }
