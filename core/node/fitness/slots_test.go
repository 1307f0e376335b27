package fitness

import (
	"slices"
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/wire"
)

func TestTheLogListsMembersWithoutSlots(t *testing.T) {
	for level, want := range map[uint32][]uint64{12: nil, 13: {3}} {
		f := newFixture(1)
		up := &wire.MemberUp{}
		for _, m := range f.Ledger.Directory().Members() {
			up.Rows = append(up.Rows, m.Row)
		}
		f.Ledger = ledger.Found(f.Self.Cluster, "test", 0)
		f.Apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: up}})
		f.Apply(&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: level}}})
		f.Peers[3] = cluster.Peer{HasLoad: true}
		f.Pass(5 * time.Second)
		if got := f.Ledger.Directory().Unfit(); !slices.Equal(got, want) {
			t.Errorf("at level %d, the unfit members are %v, want %v", level, got, want)
		}
		delete(f.Peers, 3)
		f.Pass(2 * time.Second)
		if got := f.Ledger.Directory().Health(); got != nil {
			t.Errorf("at level %d, the report after the repair is %v, want none", level, got)
		}
	}
}
