package sim

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
)

// startPaged starts four members, and returns a function that counts the alarms for agreed-down.
func startPaged(t *testing.T) (*World, func() uint64) {
	w, sc := startCluster(t, 62, 4), tick("page", "")
	sc.Event, sc.Overlap = "agreed-down", ledger.OverlapAllow
	everyFewSeconds(t, w, sc)
	pass(t, w, 15*time.Second)
	return w, func() uint64 {
		sc, _ := w.referee.ledger.Schedule("page")
		return sc.Fired
	}
}

func TestALossyLinkRaisesOneAlarm(t *testing.T) {
	skipIfShort(t)
	w, alarms := startPaged(t)
	w.Lose(spared(t, w, 1)[0], 0.7)
	pass(t, w, 5*time.Minute)
	if alarms() != 1 {
		t.Errorf("%d alarms", alarms())
	}
}

func TestAFlappingMemberThatDiesRaisesAnotherAlarm(t *testing.T) {
	w, alarms := startPaged(t)
	bad := spared(t, w, 1)[0]
	await := func(state string) {
		until(t, w, 2*time.Minute, func() bool {
			m, _ := w.referee.ledger.Directory().Member(w.referee.who[bad])
			return m.State == state
		})
	}
	for range 3 {
		w.Lose(bad, 1)
		await(directory.Down)
		w.Lose(bad, 0)
		await(directory.Up)
	}
	if alarms() != 1 {
		t.Fatalf("%d alarms for one link", alarms())
	}
	for want := uint64(2); want <= 3; want++ { // each crash is an incident
		w.PowerCut(bad)
		pass(t, w, 80*time.Second)
		if alarms() != want {
			t.Fatalf("%d alarms, want %d", alarms(), want)
		}
		w.Restart(bad)
		await(directory.Up)
	}
}

func TestAnOutageOfAllMakesNoMemberFlap(t *testing.T) {
	w, _ := startPaged(t)
	for _, loss := range []float64{1, 0, 1, 0, 1, 0} {
		for i := range w.hosts {
			w.Lose(i, loss)
		}
		pass(t, w, 30*time.Second)
	}
	for _, m := range w.referee.ledger.Directory().Members() {
		if m.State != directory.Up || m.Losses.GetCount() > 1 {
			t.Errorf("%s is %s, with %v", m.Row.Name, m.State, m.Losses)
		}
	}
}
