package dispatch

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/place"
	"hb/core/tasks/dispatch/queue"
	"hb/core/wire"
)

// databaseDesk leads one member with 32 GiB, of which other programs leave 6.
func databaseDesk(t *testing.T) *desk {
	d := stocked(t, "cpus=8 mem=32G")
	d.hasFree(1, 8, 6)
	return d
}

// churn lets time pass, and ends each task but the listed ones once it has run for so long. It stops
// when task 1 has started, and returns how long that took.
func (d *desk) churn(limit, lasts time.Duration, endless ...int) time.Duration {
	began := d.now
	isEndless := map[core.TaskID]bool{}
	for _, n := range endless {
		isEndless[tid(n)] = true
	}
	for d.on(1) == 0 && d.now.Sub(began) < limit {
		d.pass(time.Second)
		for _, t := range d.state.OpenGrants() {
			id := core.TaskID(t.Id)
			if ran := d.now.Sub(d.grants.Of(id).Granted); ran >= lasts && !isEndless[id] && id != tid(1) {
				d.end(t, ran)
				break // so that they end one by one
			}
		}
	}
	return d.now.Sub(began)
}

// overtake submits task n, which is large, between two small ones. It ends the older of these, and waits
// until a member may be kept for task n. Task n+2 is then in its way.
func (d *desk) overtake(n int, large, small *wire.Spec) {
	d.add(n+1, small)
	d.add(n, large)
	d.pass(time.Second)
	d.add(n+2, small)
	d.succeed(n + 1)
	d.pass(queue.Patience)
	d.do(Tick{})
}

func TestLaterTasksOfTheSameUserDoNotStarveALargeOne(t *testing.T) {
	d := databaseDesk(t)
	d.add(2, d.needing("mem=1G"))
	d.add(3, d.needing("mem=1G"))
	d.add(1, d.needing("mem=5.5G"))
	d.pass(time.Second)
	for n := 4; n < 64; n++ {
		d.add(n, d.needing("mem=1G"))
	}
	if took := d.churn(time.Minute, 5*time.Second); took > 15*time.Second {
		t.Errorf("the large task has waited %v, want at most 15s", took)
	}
}

func TestALargeTaskStartsSoonAfterItsOldBlockerHasEnded(t *testing.T) {
	for large, small := range map[string]string{"mem=5.5G": "mem=1G", "cpus=8": "cpus=1"} {
		d := databaseDesk(t)
		d.add(2, d.needing(small))
		d.after(24 * time.Hour)
		list := d.needing(small)
		list.Array = 2000
		d.add(1<<12, list)
		d.add(1, d.needing(large))
		d.churn(2*queue.Patience, 3*time.Second, 2)
		if len(d.state.OpenGrants()) < 5 {
			t.Errorf("%s: %d tasks run beside the old one, want the list to go on", large, len(d.state.OpenGrants())-1)
		}
		d.succeed(2)
		if took := d.churn(time.Hour, 3*time.Second); took > 15*time.Second {
			t.Errorf("%s: it has waited %v after its blocker, want at most 15s", large, took)
		}
	}
}

func TestAWideTaskThatWaitsForMemoryHoldsNoSlot(t *testing.T) {
	for _, blockerIsOlder := range []bool{true, false} {
		d := databaseDesk(t)
		d.add(2, d.needing("mem=1G"))
		d.add(1, d.needing("cpus=6 mem=5.5G"))
		d.pass(time.Second)
		if !blockerIsOlder {
			d.add(3, d.needing("mem=1G"))
			d.succeed(2)
		}
		d.add(4, job())
		d.pass(5 * time.Second)
		d.add(1<<12, listBy("", 20))
		if got := len(d.state.OpenGrants()); got != 8 {
			t.Errorf("with blockerIsOlder = %v, %d tasks run, want 8", blockerIsOlder, got)
		}
	}
}

func TestALaterServiceDoesNotKeepMemoryEmptyForEver(t *testing.T) {
	d := databaseDesk(t)
	d.add(2, d.needing("mem=1G"))
	d.add(1, d.needing("mem=5.5G"))
	d.pass(time.Second)
	d.add(3, d.needing("mem=1G")) // it never ends
	d.succeed(2)
	d.wantPlaced(4, d.needing("mem=1G"), 0)
	d.pass(place.FirstHold)
	d.wantOn(4, 1)
}

func TestATaskGetsASecondMemberIfTheFirstHasAService(t *testing.T) {
	d := stocked(t, "cpus=8", "cpus=8")
	d.add(4, jobOn("web1"))
	d.add(5, jobOn("web2"))
	d.add(1, d.needing("cpus=8"))
	d.pass(time.Second)
	d.add(2, jobOn("web1"))
	d.add(10, jobOn("web2"))
	d.add(1<<12, listBy("", 5000))
	d.churn(queue.Patience+5*time.Second, 20*time.Second, 2, 10)
	kept := d.reservationIn("").Host
	if kept == nil {
		t.Fatal("no member is kept, want one")
	}
	service := map[core.NodeID]int{1: 2, 2: 10}[kept.ID]
	if took := d.churn(time.Hour, 20*time.Second, service); took > 2*place.FirstHold {
		t.Errorf("it has waited %v more, want at most %v", took, 2*place.FirstHold)
	}
}

func TestASmallerNeedOvertakesOneOfItsLaneThatDoesNotFit(t *testing.T) {
	d := databaseDesk(t)
	d.add(2, d.needing("mem=1G"))
	d.add(1, d.needing("mem=5.5G"))
	d.wantPlaced(3, d.needing("mem=4.5G"), 0)
	d.pass(hiddenFor)
	d.wantOn(3, 1)
}

func TestLaterTasksDoNotStarveASmallerNeedBehindOneThatDoesNotFit(t *testing.T) {
	d := databaseDesk(t)
	d.add(2, d.needing("mem=1G"))
	stream := listBy("bob", 5000)
	stream.Need = things(t, "mem=1G")
	d.add(1<<12, stream)
	d.add(3, d.needing("mem=5.5G"))
	d.add(1, d.needing("mem=4.5G"))
	if took := d.churn(time.Hour, 20*time.Second, 2); took > 2*queue.Patience {
		t.Errorf("the task that fits beside the service has waited %v, want at most %v", took, 2*queue.Patience)
	}
}

func TestAPlainTaskIsToldForWhomAMemberIsKept(t *testing.T) {
	d := stocked(t, "cpus=8")
	d.overtake(1, d.needing("cpus=8"), job())
	d.wantPlaced(4, job(), 0)
	want := "web1 is kept for task " + ledger.Name(d.task(1))
	if got := d.Explain(d.now, job(), tid(4)).Waits; !strings.HasPrefix(got, want) {
		t.Errorf("it waits because %q, want %q", got, want)
	}
}

// A service may never end, so nothing is kept for a task that waits for one.
func TestATaskThatWaitsForAnOlderOneKeepsNoSlotEmpty(t *testing.T) {
	for older, waiting := range map[string]string{"": "cpus=8", "cpus=4 gpu=1": "cpus=4 gpu=1", "mem=20G": "mem=20G"} {
		d := stocked(t, "cpus=8 gpu=1 mem=32G")
		d.add(2, d.needing(older))
		d.add(1, d.needing(waiting))
		d.add(3, job())
		d.succeed(3)
		d.pass(2 * queue.Patience)
		for n := 4; n < 8; n++ {
			d.wantPlaced(n, d.needing("mem=50M"), 1)
		}
	}
}
