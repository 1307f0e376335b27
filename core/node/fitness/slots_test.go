package fitness

import (
	"slices"
	"testing"
	"time"

	"hb/core/node/cluster"
)

func TestTheLogListsMembersWithoutSlots(t *testing.T) {
	f := newFixture(1)
	f.Peers[3] = cluster.Peer{HasLoad: true}
	f.Pass(5 * time.Second)
	if got, want := f.Ledger.Directory().Unfit(), []uint64{3}; !slices.Equal(got, want) {
		t.Errorf("the unfit members are %v, want %v", got, want)
	}
	delete(f.Peers, 3)
	f.Pass(2 * time.Second)
	if got := f.Ledger.Directory().Health(); got != nil {
		t.Errorf("the report after the repair is %v, want none", got)
	}
}
