package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
)

// readdress gives a running host another address, as DHCP does.
func (w *World) readdress(i int) {
	w.Move(i)
	w.Ask(i, node.Moved{Addr: w.hosts[i].addr})
}

// Each member in turn gets another address while it runs, the leader too: the others
// find it there, the log has it there, and nobody is called dead for it.
func TestAMemberThatMovesWhileItRunsIsFoundAtItsNewAddress(t *testing.T) {
	for seed := range uint64(4) {
		w := startCluster(t, 70+seed, 4)
		starts := map[int]int{}
		for i := range w.hosts {
			starts[i] = w.hosts[i].life
		}
		for i := range w.hosts {
			w.readdress(i)
			until(t, w, 20*time.Second, func() bool {
				for j := range w.hosts {
					for _, m := range answer[status.MembersView](t, w, w.Ask(j, status.GetMembers{})).Members {
						if m.ID == w.Node(i).ID() && (m.Addr != w.hosts[i].addr || m.Status != core.Alive || m.Agreed != directory.Up) {
							return false
						}
					}
				}
				return true
			})
		}
		reach(t, w, 20*time.Second, node.Condition{Kind: "members", N: 4}, node.Condition{Kind: "leader"})
		id, c := w.Submit(3, Work, "200ms")
		answer[tasks.Submitted](t, w, c)
		ends(t, w, 20*time.Second, ledger.Succeeded, id)
		for i, h := range w.hosts {
			if h.life != starts[i] {
				t.Errorf("seed %d: %s was started again", seed, h.name)
			}
		}
	}
}
