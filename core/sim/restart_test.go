package sim

import (
	"testing"
	"time"

	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
)

// An upgrade starts each node again, one after the other: that is no death that
// somebody waits for. One that does not come back is.
func TestAnUpgradePagesNobodyAndAMemberThatStaysAwayDoes(t *testing.T) {
	w := startCluster(t, 62, 4)
	sc := tick("page", "")
	sc.Event = "agreed-down"
	everyFewSeconds(t, w, sc)
	pages := func() uint64 {
		sc, _ := w.referee.ledger.Schedule("page")
		return sc.Fired
	}
	reason := func(i int) string {
		m, _ := w.referee.ledger.Directory().Member(w.referee.who[i])
		return m.Reason
	}
	again := func(i int) {
		t.Helper()
		w.ShutdownToRestart(i)
		until(t, w, 20*time.Second, func() bool { return !w.hosts[i].up() && reason(i) == ledger.Restart })
	}
	for i := range w.hosts {
		again(i)
		pass(t, w, 30*time.Second)
		w.Restart(i)
		until(t, w, 20*time.Second, func() bool { return w.hosts[i].up() && reason(i) == "" })
	}
	pass(t, w, 10*time.Minute)
	if n := pages(); n != 0 {
		t.Fatalf("an upgrade paged %d times", n)
	}
	again(1)
	until(t, w, 6*time.Minute, func() bool { return pages() == 1 && reason(1) == ledger.Overdue })
	pass(t, w, 10*time.Minute)
	if n := pages(); n != 1 {
		t.Fatalf("one member that stays away paged %d times", n)
	}
	w.Restart(1)
	until(t, w, 20*time.Second, func() bool { return reason(1) == "" })
}

// A member that is started again under the name of another stays out of the directory until
// its name is its own again. Meanwhile the log does not grow by that every second.
func TestAMemberUnderTheNameOfAnotherWaitsWithoutFillingTheLog(t *testing.T) {
	w := startCluster(t, 63, 4)
	own, i := w.hosts[3].name, 3
	up := func() bool {
		m, _ := w.referee.ledger.Directory().Member(w.referee.who[i])
		return m.State == directory.Up && m.Row.Name == own
	}
	again := func(name string) {
		t.Helper()
		w.Kill(i)
		until(t, w, 20*time.Second, func() bool { return !up() })
		w.hosts[i].name = name
		w.Restart(i)
	}
	again(w.hosts[0].name)
	pass(t, w, 20*time.Second)
	from := w.referee.ledger.Applied()
	pass(t, w, 5*time.Minute)
	if to := w.referee.ledger.Applied(); to > from+5 || up() {
		t.Errorf("the log grew from %d to %d", from, to)
	}
	again(own)
	until(t, w, 20*time.Second, up)
}
