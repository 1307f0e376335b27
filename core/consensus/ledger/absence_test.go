package ledger

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

// An absentee is the only member of a ledger.
type absentee struct {
	*book
	instance uint32
}

func newAbsentee(t *testing.T, level core.Features) *absentee {
	a := &absentee{book: newBook(t)}
	a.features = level
	a.start(0)
	return a
}

func (a *absentee) start(leaderUptime time.Duration) {
	a.instance++
	c := up(&wire.Row{Id: 1, Name: "a", Addr: "198.51.100.3:7117", Instance: a.instance, Features: uint32(core.FeaturesNow)})
	c.GetMemberUp().UptimeNanos = int64(leaderUptime)
	a.yes(c)
}

func (a *absentee) outage(reason string, length, leaderUptime time.Duration) {
	a.yes(&wire.Command{Body: &wire.Command_MemberDown{MemberDown: &wire.MemberDown{Ids: []uint64{1}, Instances: []uint32{a.instance}, Reason: reason}}})
	a.later(length)
	a.start(leaderUptime)
}

func TestWhichOutagesMakeAMemberIntermittent(t *testing.T) {
	const day, long = 24 * time.Hour, 1000 * time.Hour
	for _, c := range []struct {
		name, reason     string
		times            int
		down, up, leader time.Duration
		want             bool
	}{
		{"restarts", Restart, 20, time.Second, time.Second, long, false},
		{"reboots", Shutdown, 20, 4 * time.Minute, time.Minute, long, false},
		{"two crashes", Crash, 2, time.Second, time.Minute, long, false},
		{"three crashes", Crash, 3, time.Second, 59 * time.Minute, long, true},
		{"crashes an hour apart", Crash, 20, time.Second, time.Hour, long, false},
		{"one long repair", Crash, 1, 7 * day, 0, long, false},
		{"switched off for a night", Shutdown, 1, 14 * time.Hour, 10 * time.Hour, long, true},
		{"suspended for two nights", Crash, 2, 8 * time.Hour, 16 * time.Hour, long, true},
		{"weekends", Shutdown, 4, 2 * day, 5 * day, long, true},
		{"nights of the whole cluster", Shutdown, 20, 14 * time.Hour, 10 * time.Hour, time.Minute, false},
		{"power cuts of the whole cluster", Crash, 5, time.Minute, time.Minute, time.Second, false},
	} {
		a := newAbsentee(t, core.FeaturesAbsence)
		for range c.times {
			a.outage(c.reason, c.down, c.leader)
			a.later(c.up)
		}
		a.yes(&wire.Command{Body: &wire.Command_Drain{Drain: &wire.Drain{Node: 1, On: true}}})
		if m := a.directory.Find(1); Intermittent(m, a.now, false) != c.want {
			t.Errorf("after %s: %v", c.name, m)
		}
		a.later(17 * day)
		if Intermittent(a.directory.Find(1), a.now, false) || Downtime(a.directory.Find(1), a.now) != 0 {
			t.Errorf("%s are never forgiven", c.name)
		}
	}
}

func TestLevel7CountsEveryOutageAndNoDowntime(t *testing.T) {
	a := newAbsentee(t, core.FeaturesOutages)
	for _, want := range []uint32{1, 2, 3, 3} {
		a.outage(Restart, 2*time.Hour, 0)
		if a.directory.Find(1).Outages != want || a.directory.Find(1).Absence != nil {
			t.Fatalf("%v, want %d outages", a.directory.Find(1), want)
		}
	}
	a.later(time.Hour)
	a.start(0)
	if a.directory.Find(1).Outages != 1 {
		t.Errorf("after a calm hour: %v", a.directory.Find(1))
	}
}

func TestAFallbackIsOneEventAndAWarningForADay(t *testing.T) {
	move := &wire.Command{Proposer: 1, Body: &wire.Command_MoveAddress{MoveAddress: &wire.AddressMove{
		Id: 7, From: "10.0.0.3", To: "198.51.100.3", Why: "which is gone", Fallback: "10.0.0.3",
	}}}
	newAbsentee(t, core.FeaturesMoves-1).no(core.CodeBusy, move)
	a := newAbsentee(t, core.FeaturesMoves)
	if events := a.yes(move).Events; len(events) != 1 || !strings.Contains(events[0].Detail, "from 10.0.0.3, which is gone (advertise") {
		t.Errorf("events %v", events)
	}
	a.outage(Restart, 23*time.Hour, 0)
	if events := a.yes(move).Events; len(events) != 0 || !OnFallback(a.directory.Find(1), a.now) {
		t.Errorf("after a restart: %v, %v", events, a.directory.Find(1))
	}
	if OnFallback(a.directory.Find(1), a.now+int64(time.Hour)) {
		t.Error("the warning does not end")
	}
	a.yes(&wire.Command{Proposer: 1, Body: &wire.Command_MoveAddress{MoveAddress: &wire.AddressMove{}}})
	if OnFallback(a.directory.Find(1), a.now) {
		t.Error("the warning cannot be ended")
	}
}
