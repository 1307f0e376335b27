package dispatch

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// backupOn defines the schedule backup, with --on and --overlap queue.
func backupOn(machine string) *wire.Command {
	sc := &wire.Schedule{Name: "backup", Cron: "@daily", Overlap: ledger.OverlapQueue, CatchUp: ledger.CatchUpOnce, Spec: jobOn(machine)}
	sc.Spec.Once = true
	return &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc, Replace: true}}}
}

// runBackup starts the schedule backup as task n, and returns its grant.
func (d *desk) runBackup(n int) *wire.Grant {
	id := tid(n)
	d.apply(&wire.Command{Body: &wire.Command_Fire{Fire: &wire.Fire{Name: "backup", Task: id[:]}}})
	for _, f := range d.settle() {
		if g, is := f.(Grant); is && number(g.Grant.Task) == n {
			return g.Grant
		}
	}
	d.Fatalf("run %d was not granted", n)
	return nil
}

func TestHowLongAPinnedRunKeepsItsGrant(t *testing.T) {
	drain := &wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 2, On: true}}}
	for name, test := range map[string]struct {
		commands []*wire.Command
		minutes  int
	}{
		"a cut":                  {[]*wire.Command{down(2, 1)}, 60},
		"a drain before the cut": {[]*wire.Command{drain, down(2, 1)}, 60},
		"a move before the cut":  {[]*wire.Command{backupOn("web1"), down(2, 1)}, 1},
		"a shutdown":             {[]*wire.Command{stopped(2)}, 1},
		"a drain":                {[]*wire.Command{down(2, 1), drain}, 1},
		"a move":                 {[]*wire.Command{down(2, 1), backupOn("web1")}, 1},
	} {
		d := newCurrentDesk(t, 1, 1)
		d.apply(backupOn("web2"))
		if g := d.runBackup(1); g.Spec.Leased() || g.LocalKey == nil {
			t.Fatalf("the grant is %v, want a local key and no lease", g)
		}
		for _, c := range test.commands {
			d.apply(c)
		}
		minutes := 0
		for d.settle(); d.on(1) == 2 && minutes < 100; d.settle() {
			d.after(time.Minute)
			minutes++
		}
		if minutes != test.minutes || d.task(1).Status != ledger.Unknown {
			t.Errorf("%s: the run is %s after %d minutes, want unknown after %d", name, d.task(1).Status, minutes, test.minutes)
		}
	}
}

func TestAnAlertWaitsAWhileForTheOneThatItContradicts(t *testing.T) {
	d := newCurrentDesk(t, 4, 4)
	d.apply(backupOn("web2"))
	for _, kind := range []string{"failing", "recovered"} {
		sc := &wire.Schedule{Name: kind, Event: kind + ":*", Overlap: ledger.OverlapAllow, CatchUp: ledger.CatchUpOnce, Spec: job()}
		d.apply(&wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}})
	}
	for i, exit := range []int32{1, 0} {
		d.runBackup(i + 1)
		d.apply(finish(i+1, d.fence(i+1), &wire.Result{Exit: exit}))
		d.settle()
	}
	for _, want := range []int{1, 2} {
		d.now = d.now.Add(10 * time.Second)
		d.apply(&wire.Command{Body: &wire.Command_Release{Release: &wire.Release{}}}) // it sets the clock
		d.settle()
		if got := d.state.Granted(); got != want {
			t.Errorf("at %v, %d alerts run, want %d", d.now, got, want)
		}
	}
}
