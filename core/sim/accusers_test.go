package sim

import (
	"slices"
	"testing"
	"time"

	"hb/core/consensus/ledger/directory"
)

// A leader that has started since a member died knows no accusers, and has to ask others.
func TestADeadMemberGoesDownOnLongLinksWithoutAccusers(t *testing.T) {
	w := startCluster(t, 320, 5)
	pass(t, w, 2*time.Second)
	var voters, others []int
	for i := range w.hosts {
		if part := w.Node(i).Part(); slices.Contains(w.Node(w.Leader()).Part().Voters, part.Raft) {
			voters = append(voters, i)
		} else {
			others = append(others, i)
		}
		for j := range w.hosts {
			if i != j {
				w.SetLink(i, j, Link{Delay: 300 * time.Millisecond})
			}
		}
	}
	dead := w.Node(others[0]).ID()
	w.PowerCut(voters[0], voters[1], others[0])
	pass(t, w, time.Minute)
	w.Restart(voters[0])
	w.Kill(voters[2])
	pass(t, w, 20*time.Second)
	w.Restart(voters[1])
	until(t, w, time.Minute, func() bool {
		m, _ := w.referee.ledger.Directory().Member(dead)
		return m.GetState() == directory.Down
	})
}
