package dispatch

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// BenchmarkPlacingTasksOfManyNeeds places 90,000 queued tasks with 1,000 different needs on 50 members. One task
// ends at a time, and time passes, so that tasks grow overdue and get reservations. It also reports how
// full the members were.
func BenchmarkPlacingTasksOfManyNeeds(b *testing.B) {
	for _, c := range []struct {
		users   int
		freeGiB uint32 // of 64
	}{{1, 64}, {1, 24}, {5, 24}} {
		b.Run(fmt.Sprintf("users=%d,free=%dG", c.users, c.freeGiB), func(b *testing.B) {
			var running, ends float64
			for b.Loop() {
				b.StopTimer()
				luck := rand.New(rand.NewPCG(1, 2))
				d := stocked(&testing.T{}, slices.Repeat([]string{"cpus=8 mem=64G"}, 50)...)
				for _, h := range d.fleet.Hosts() {
					d.do(Heard{Node: h.ID, Known: true, Load: core.Load{Slots: 8, FreeMemoryMiB: c.freeGiB << 10}})
				}
				b.StartTimer()
				d.submitMany(luck, 90_000, 1000, c.users)
				for open := d.state.OpenGrants(); len(open) > 0; open = d.state.OpenGrants() {
					running += float64(len(open))
					ends++
					t := open[luck.IntN(len(open))]
					d.now = d.now.Add(100 * time.Millisecond)
					d.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: t.Id, Fence: ledger.OpenAttempt(t).Fence, Result: &wire.Result{}}}})
					d.settle()
				}
			}
			b.ReportMetric(running/ends, "running")
		})
	}
}

// submitMany submits tasks with so many different needs, a thousand in each entry.
func (d *desk) submitMany(luck *rand.Rand, tasks, needs, users int) {
	for from := 0; from < tasks; from += 1000 {
		var entry []*wire.Command
		for n := from; n < from+1000; n++ {
			kind := uint64(luck.IntN(needs))
			s := job()
			s.By = fmt.Sprint("user", n%users)
			s.Need = []*wire.Amount{{Name: "cpus", Amount: 1000 * (1 + kind%4)}, {Name: "mem", Amount: 256<<20 + kind*(16<<20)}}
			id := core.MintTaskID(int64(n+1), [10]byte{})
			entry = append(entry, &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: s}}})
		}
		d.apply(entry...)
		d.settle()
	}
}
