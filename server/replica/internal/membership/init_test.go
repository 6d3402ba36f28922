package membership

import (
	"net"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/replica/internal/wire"
)

func TestRequestInitNamesAnOlderNode(t *testing.T) {
	operator, node := net.Pipe()
	defer operator.Close()
	go func() {
		defer node.Close()
		if wire.ReadControl(node, new(request)) == nil {
			_ = wire.WriteAnswer(node, &answer{Version: wire.AnonymousTLS - 1, Error: `unknown request "init"`})
		}
	}()
	if _, err := RequestInit(operator); err == nil || !strings.Contains(err.Error(), "before 0.8.0") {
		t.Errorf("got %v", err)
	}
}
