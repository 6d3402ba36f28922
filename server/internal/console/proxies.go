package console

import (
	"github.com/redfence/redfence/internal/address"
	"github.com/redfence/redfence/server/model"
)

// proxyView is a proxy that reaches the node.
type proxyView struct {
	model.Proxy
	IP, Ago string
}

func viewProxies(proxies []model.Proxy) (views []proxyView) {
	for _, p := range proxies {
		views = append(views, proxyView{p, address.Host(p.Addr), duration(p.Moved)})
	}
	return views
}
