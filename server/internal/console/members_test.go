package console

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/memory"
)

// listing is a Backend that answers every command with its members.
type listing struct {
	Backend
	members []string
}

func (listing) Replies() *memory.Budget { return memory.NewBudget(1 << 30) }

func (b listing) DoSome(context.Context, fsm.Client, []fsm.Command, *memory.Share) ([]fsm.Answer, error) {
	return []fsm.Answer{{Value: reply.Strings(b.members)}}, nil
}

// TestMembersFitTheForm checks that a break compares up to membersMax members, and refuses more.
func TestMembersFitTheForm(t *testing.T) {
	var names []string
	for i := range membersMax + 1 {
		names = append(names, strconv.Itoa(i))
	}
	read := func(names []string) (map[string]bool, error) {
		return New(Config{Backend: listing{members: names}}).readMembers(t.Context(), &query{}, &lockView{valueType: "set"})
	}
	members, err := read(names[:membersMax])
	size := 0
	for digest := range members {
		size += len(" " + digest)
	}
	if err != nil || len(members) != membersMax || size >= formMax {
		t.Errorf("%d members in %d bytes, %v", len(members), size, err)
	}
	if _, err := read(names); !errors.Is(err, errManyMembers) {
		t.Errorf("with one more member: %v", err)
	}
}
