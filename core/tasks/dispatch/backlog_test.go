package dispatch

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// catchUp ticks the machine until it is not behind, and returns how many ticks that took.
func (d *desk) catchUp() (ticks int) {
	for d.Behind() {
		d.after(time.Millisecond)
		ticks++
	}
	return ticks
}

// submitArray applies a submit of 10,000 elements.
func (d *desk) submitArray(n int) {
	spec := job()
	spec.Array = 10_000
	d.submit(n, spec)
}

func TestANewLeaderPlacesNothingUntilItHasReadTheQueue(t *testing.T) {
	d := newDesk(t, 1)
	d.do(Deposed{})
	d.submitArray(1)
	pressing := job()
	pressing.Priority = 1
	d.submit(2, pressing)
	d.submit(3, pressing)
	d.do(Led{})
	d.want("")
	for range 20 { // other events do not wait for a slice
		d.hear(1, 1, 0)
		d.want("")
	}
	if _, planned := d.PlanFor(d.now, submit(4, job()).GetSubmit()); planned {
		t.Error("a new task gets the free slot, want it queued behind the others")
	}
	d.apply(cancel(2))
	if ticks := d.catchUp(); ticks < 3 {
		t.Errorf("it has read 10,000 tasks in %d ticks, want several slices", ticks)
	}
	d.want("assign 3 to 1;")
}

// Garbage starts collections, and on a small machine one of them can outlast the timeout of an election.
func TestANewLeaderReadsALongQueueWithLittleGarbage(t *testing.T) {
	d := newDesk(t, 0)
	d.do(Deposed{})
	for n := range 3 {
		d.submitArray(n + 1)
	}
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	d.do(Led{})
	d.catchUp()
	runtime.GC()
	runtime.ReadMemStats(&after)
	if read := d.queue.Len() + d.fleet.NumPlans(); read != 30_000 {
		t.Fatalf("it has read %d tasks, want 30000", read)
	}
	allocated := int64(after.TotalAlloc - before.TotalAlloc)
	kept := int64(after.HeapAlloc) - int64(before.HeapAlloc)
	if allocated > 2*kept {
		t.Errorf("it has allocated %d bytes and kept %d, want at least half kept", allocated, kept)
	}
}

func TestACancelledQueueIsClearedInSlices(t *testing.T) {
	d := newDesk(t, 0)
	d.submitArray(1)
	d.catchUp()
	d.apply(cancel(1))
	d.hear(1, 1, 0)
	if ticks := d.catchUp(); ticks < 3 || d.fleet.NumPlans() > 0 {
		t.Errorf("%d ticks and %d assignments, want several slices and none", ticks, d.fleet.NumPlans())
	}
	d.submit(2, job())
	d.want("assign 2 to 1;")
}

// behindOnGrants returns a new leader that has not reached the grant of task 2, on member 2.
func behindOnGrants(t *testing.T, spec *wire.Spec) *desk {
	d := stocked(t, "mem=1G", "mem=1G")
	d.hear(1, 1000, 0)
	crowd := jobOn("web1")
	crowd.Array = 1000
	d.submit(1, crowd)
	d.settle()
	last := submit(2, spec)
	last.Admin = true
	d.apply(last)
	d.settle()
	d.do(Led{})
	if !d.backlog.unread[d.fleet.Host(2)] {
		t.Fatal("the first slice has reached member 2, want it left for later")
	}
	return d
}

func TestALeaseThatIsRenewedBetweenSlicesLastsFromThen(t *testing.T) {
	spec := jobOn("web2")
	spec.Exclusive = "k"
	d := behindOnGrants(t, spec)
	d.now = d.now.Add(8 * time.Second)
	if !d.Renew(d.now, 2, d.fence(2)) {
		t.Fatal("the lease is not renewed, want it renewed")
	}
	expires := d.now.Add(core.Lease)
	d.apply(down(2, 1))
	for !strings.Contains(shape(d.seen), "requeue 2;") {
		if d.now > expires.Add(time.Minute) {
			t.Fatal("the grant stays open, want it taken back")
		}
		d.after(500 * time.Millisecond)
	}
	if d.now < expires {
		t.Errorf("the grant is taken back at %v, want not before %v", d.now, expires)
	}
}

func TestAnExecThatIsReadLateMayStillHaveStarted(t *testing.T) {
	spec := jobOn("", "parity=even")
	spec.All = true
	spec.Exec = true
	spec.Once = true
	spec.Admin = true
	d := behindOnGrants(t, spec)
	d.catchUp()
	d.apply(down(2, 1))
	d.settle()
	if got := d.state.Elements(tid(2))[0]; got.Status != ledger.Assigned {
		t.Errorf("the element is %s (%s), want its grant kept: the last leader may have let it start", got.Status, got.Reason)
	}
}
