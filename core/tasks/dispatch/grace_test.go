package dispatch

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func stopped(id uint64) *wire.Command {
	c := down(id, 1)
	c.GetMemberDown().Reason = ledger.Shutdown
	return c
}

// onSecond returns a cluster of two in which task 1 runs on the second member, whose max_grace is
// two minutes.
func onSecond(t *testing.T, spec *wire.Spec) *desk {
	d := newCurrentDesk(t, 1, 9)
	offer := &wire.Offer{Node: 2, Free: true, MaxGraceNanos: int64(2 * time.Minute)}
	d.apply(&wire.Command{Proposer: 2, Body: &wire.Command_Offer{Offer: offer}})
	if at := d.place(1, spec); at != 2 {
		t.Fatalf("it is on %d", at)
	}
	return d
}

// moves returns how many whole seconds pass until task 1 is no longer on the second member.
func (d *desk) moves() (seconds int) {
	for d.settle(); d.on(1) == 2 && seconds < 1000; d.settle() {
		d.after(time.Second)
		seconds++
	}
	return seconds
}

func TestTheNextAttemptWaitsForTheGraceOfASilentMember(t *testing.T) {
	evict := &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2, On: true, Evict: true}}}
	for name, c := range map[string]struct {
		grace, limit time.Duration
		before, end  *wire.Command
		newLeader    bool
		want         int // seconds: the grace in force, and two more
	}{
		"a crash":                       {grace: time.Minute, end: down(2, 1)},
		"a crash before the time limit": {grace: time.Minute, limit: time.Hour, end: down(2, 1)},
		"a stop":                        {end: stopped(2), want: 32},
		"a stop with a short grace":     {grace: 10 * time.Second, end: stopped(2), want: 12},
		"a stop cuts a long grace":      {grace: time.Hour, end: stopped(2), want: 32},
		"a stop and a new leader":       {end: stopped(2), newLeader: true, want: 32},
		"a crash in a drain":            {before: evict, end: down(2, 1), want: 7},
		"max_grace counts":              {grace: time.Hour, before: evict, end: down(2, 1), want: 122},
		"a drain and a new leader":      {grace: time.Minute, before: evict, end: down(2, 1), newLeader: true, want: 62},
		"a crash after a cancel":        {grace: time.Minute, before: cancel(1), end: down(2, 1), want: 62},
		"a crash after the time limit":  {grace: time.Minute, limit: time.Second, end: down(2, 1), want: 62},
	} {
		spec := job()
		spec.GraceNanos, spec.TimeLimitNanos = int64(c.grace), int64(c.limit)
		d := onSecond(t, spec)
		d.after(3 * time.Second)
		if c.before != nil {
			d.apply(c.before)
		}
		d.apply(c.end)
		if c.newLeader {
			d.do(Led{})
		}
		if got := d.moves(); got != c.want {
			t.Errorf("%s: it waits %d s, want %d", name, got, c.want)
		}
	}
}

func TestTheEndOfAnAttemptOnAStoppingMemberStartsTheNext(t *testing.T) {
	d := onSecond(t, job())
	d.apply(stopped(2))
	d.do(Held{Node: 2, Instance: 1, Stopping: true, Fences: []core.Fence{d.fence(1)}})
	d.settle()
	d.after(10 * time.Second)
	d.do(Held{Node: 2, Instance: 1, Stopping: true, Ended: []core.Fence{d.fence(1)}})
	d.settle()
	if d.on(1) != 2 {
		t.Fatal("it has moved while its member had it")
	}
	d.endWith(1, &wire.Result{Exit: 1, Cancelled: true})
	if d.on(1) != 1 {
		t.Errorf("it is on %d", d.on(1))
	}
}

func TestAGrantThatNeverReachedAStoppingMemberMovesAtOnce(t *testing.T) {
	farewell := Held{Node: 2, Instance: 1, Stopping: true}
	for _, early := range []bool{true, false} {
		d := onSecond(t, job())
		if early {
			d.do(farewell)
		}
		d.apply(stopped(2))
		if !early {
			d.do(farewell)
		}
		if got := d.moves(); got != 0 {
			t.Errorf("farewell first %t: it waits %d s", early, got)
		}
	}
}

func TestTheRecordHasTheGraceInForce(t *testing.T) {
	spec := job()
	spec.GraceNanos = int64(time.Hour)
	d := onSecond(t, spec)
	d.endWith(1, &wire.Result{})
	if got := time.Duration(d.task(1).Attempts[0].GraceNanos); got != 2*time.Minute {
		t.Errorf("the attempt has %v", got)
	}
	want := "--grace is limited to 2m on web2, by max_grace under [node] in hb.toml"
	if got := ledger.Shortened(d.state, spec); len(got) != 1 || got[0] != want {
		t.Errorf("got %q", got)
	}
}

func TestNothingRestartsTheWaitForAGraceForEver(t *testing.T) {
	drain := &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2, On: true}}}
	for name, disturb := range map[string]func(*desk){
		"elections": func(d *desk) { d.do(Led{}) },
		"drains": func(d *desk) {
			drain.GetDrain().Evict = !drain.GetDrain().Evict
			d.apply(drain)
		},
	} {
		d := onSecond(t, job())
		d.apply(cancel(1))
		d.apply(down(2, 1))
		began := d.now
		wall := d.opt.Wall()
		d.wall = func() int64 { return wall + int64(d.now.Sub(began)) }
		for range 15 {
			disturb(d)
			d.after(3 * time.Second)
			d.settle()
		}
		if got := d.task(1).Status; got != ledger.Cancelled {
			t.Errorf("after 45 s of %s, the task is %s", name, got)
		}
	}
}

func TestACancellationReachesAMemberThatIsDownButRenewsItsLease(t *testing.T) {
	spec := job()
	spec.Exclusive = "key"
	d := onSecond(t, spec)
	d.apply(down(2, 1))
	d.after(time.Second)
	if !d.Renew(d.now, 2, d.fence(1)) {
		t.Fatal("the lease is not renewed")
	}
	d.settle()
	d.apply(cancel(1))
	if got := shape(d.settle()); got != "kill 1 on 2;" {
		t.Errorf("got %q, want a kill", got)
	}
}
