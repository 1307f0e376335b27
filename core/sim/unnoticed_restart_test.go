package sim

import (
	"testing"
	"time"
)

func TestTheLeaderLearnsOfARestartBehindARelayWithoutUDP(t *testing.T) {
	onFiveMembers(t, func(d *failovers, hosts []int) {
		w := d.w
		relay, far := hosts[1], hosts[2]
		for _, near := range []int{hosts[0], hosts[3], hosts[4]} {
			setBoth(w, near, far, Link{NoUDP: true, NoTCP: true})
			setBoth(w, near, relay, Link{NoUDP: true})
		}
		d.wait(10 * time.Second)
		w.Kill(far)
		w.Restart(far)
		d.within("the log has the second instance", w.now, runLimit, func() bool {
			m, _ := w.referee.ledger.Directory().Member(w.referee.who[far])
			return m.GetRow().GetInstance() == 2
		})
	})
}
