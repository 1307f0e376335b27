package history

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
)

func TestAListBelongsToTheMembersOfItsElements(t *testing.T) {
	m := newMember(t)
	id := m.run(batch(100), 0)
	ran := core.NodeID(m.state.Elements(id)[0].Attempts[0].Node)
	m.flood()
	for node, want := range map[core.NodeID]int{ran: 1, ran + 1: 0} {
		if got, err := m.records.Find(ledger.Query{FirstID: id, LastID: id, Nodes: []core.NodeID{node}}); len(got) != want || err != nil {
			t.Errorf("member %v has %d tasks, want %d: %v", node, len(got), want, err)
		}
	}
}
