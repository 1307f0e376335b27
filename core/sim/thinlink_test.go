package sim

import (
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/sim/simtest"
)

// The voter lacks 60 KB, which take two seconds. Its heartbeats are datagrams, and pass meanwhile.
func TestAVoterCatchesUpWithANewLeaderOverAThinLink(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 1, Full: 4, First: 1}, func(t *testing.T, seed uint64) {
		w := New(Options{Seed: 2*seed + 1, Nodes: 3, Voters: 3}) // odd seeds keep a long log
		defer w.Close()
		d := startFailovers(w, w.chance("script"))
		hosts := voterHosts(w)
		far := hosts[2]
		w.Kill(far)
		w.insist(hosts[0], lifecycle.TransferLeader{To: w.referee.who[hosts[1]]})
		w.insist(hosts[1], node.AppendNote{Text: make([]byte, 60_000)})
		w.network.thin = &thinLink{host: w.hosts[far], bytesPerSecond: 32_000}
		w.Restart(far)
		d.wait(10 * time.Second)
		d.within("a write on the far voter succeeds", w.now, writeAfterReturn, d.setter(far))
		if err := w.Err(); err != nil {
			t.Fatal(err)
		}
	})
}
