package node

import (
	"fmt"
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestMoreNewMembersThanFitIntoAnEntryAreAllRecorded(t *testing.T) {
	const newcomers = 2000 // of 560 bytes each
	s := found(t)
	tags := map[string]string{"a": strings.Repeat("x", 250), "b": strings.Repeat("x", 250)}
	var rows []*wire.Row
	for i := range uint64(newcomers) {
		rows = append(rows, &wire.Row{
			Id: 100 + i, Raft: 100 + i, Name: fmt.Sprint("m", i), Addr: fmt.Sprintf("10.1.%d.%d:7117", i/250, i%250+1),
			Instance: 1, Status: uint32(core.Alive), Features: uint32(core.FeaturesNow), Tags: tags,
		})
	}
	s.frame(&wire.Envelope{From: 100, Instance: 1, Cluster: s.n.self.Cluster[:], Body: &wire.Envelope_Rows{Rows: &wire.Rows{Rows: rows}}})
	clear(s.n.unmet) // as if all had answered the leader
	s.pass(2 * agreeEvery)
	if got := len(s.n.ledger.Directory().Members()); got != 1+newcomers {
		t.Errorf("the log has %d members, want %d", got, 1+newcomers)
	}
}
