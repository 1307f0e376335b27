package dispatch

import (
	"bytes"
	"fmt"
	"math"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/grants"
	"hb/core/wire"
)

// pooled leads a cluster at a feature level, whose member 1 has 8 slots and 8 processors.
func pooled(t *testing.T, level core.Features) *desk {
	return pooledWith(t, level, &wire.WorkerRights{Pool: "spot"})
}

// pooledWith is like pooled, and gives the workers these rights.
func pooledWith(t *testing.T, level core.Features, rights *wire.WorkerRights) *desk {
	d := newDesk(t, 8)
	key := bytes.Repeat([]byte{1}, 32)
	d.state.Trust([]byte("ca"), &wire.Credential{Node: 1, Name: "web1", SignKey: key, WrapKey: key},
		&wire.JoinToken{Id: []byte("token"), Hash: key, ExpiresNanos: math.MaxInt64, Worker: rights})
	d.apply(
		&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{levelled(1)}}}},
		&wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(level)}}},
		&wire.Command{Proposer: 1, Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 1, Free: true, Has: things(t, "cpus=8")}}},
	)
	return d
}

// join adds a worker of the pool spot.
func (d *desk) join(id uint64, slots int, has string, tasks ...*wire.Definition) {
	key := bytes.Repeat([]byte{1}, 32)
	d.apply(
		&wire.Command{Body: &wire.Command_Admit{Admit: &wire.Admit{Token: []byte("token"), Hash: key, Node: id, Name: fmt.Sprint("web", id), SignKey: key, WrapKey: key}}},
		up(id, 1),
		&wire.Command{Body: &wire.Command_Offer{Offer: &wire.Offer{Node: id, Free: true, Has: things(d.T, has), Tasks: tasks}}},
	)
	d.hear(id, slots, 0)
}

func (d *desk) inSpot(need string) *wire.Spec {
	s := d.needing(need)
	s.Pool = "spot"
	return s
}

func TestPoolThatKeepsItsReservationLeavesTheMembersTheirs(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	d.join(2, 8, "cpus=8")
	d.overtake(1, d.inSpot("cpus=8"), d.inSpot("cpus=1"))
	if got := d.reservationIn("spot").Task.ID; got != tid(1) {
		t.Fatalf("the worker is kept for %v, want %v", got, tid(1))
	}
	d.overtake(11, d.needing("cpus=8"), d.needing("cpus=1"))
	if got := d.reservationIn("").Task.ID; got != tid(11) {
		t.Errorf("the member is kept for %v, want %v", got, tid(11))
	}
}

func TestSlotsInAPoolDoNotCountAgainstTheUserElsewhere(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	d.join(2, 100, "")
	d.hear(1, 0, 0)
	for n, s := range []*wire.Spec{{By: "ann", Pool: "spot"}, {By: "ann"}, {By: "bob"}} {
		s.Argv, s.Array = []string{"job"}, 50
		d.submit(256*(n+1), s)
		d.settle()
	}
	d.hear(1, 8, 0)
	d.settle()
	if ann, bob := d.state.Running(tid(512)), d.state.Running(tid(768)); ann != 4 || bob != 4 {
		t.Errorf("ann has %d of the member's slots and bob %d, want 4 each", ann, bob)
	}
}

func TestWorkersSizeDoesNotMergeTheLanesOfMembers(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	d.join(2, 8, "cpus=4096")
	if small, large := d.queue.NeedClass(d.needing("cpus=1")), d.queue.NeedClass(d.needing("cpus=7")); small == large {
		t.Errorf("tasks for 1 and 7 of a member's 8 processors both have the class %q, want two classes", small)
	}
}

func TestInventedAttemptsGetFewOrdersAndAllInTurn(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	d.join(2, 8, "")
	report := Held{Node: 2, Instance: 1}
	for i := range 10 * grants.MaxStrayKills {
		report.Fences = append(report.Fences, core.NewFence(1, i))
	}
	killed := map[uint64]bool{}
	for range 10 {
		effects := d.do(report)
		if len(effects) > grants.MaxStrayKills {
			t.Fatalf("one report got %d orders, want at most %d", len(effects), grants.MaxStrayKills)
		}
		for _, f := range effects {
			killed[f.(Kill).Kill.Fence] = true
		}
	}
	if len(killed) != len(report.Fences) {
		t.Errorf("%d attempts were killed, want all %d", len(killed), len(report.Fences))
	}
}

func TestWorkersThatLeftAreDropped(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	d.state.Shrink(ledger.SmallBounds{Open: 100, Ended: 100, Window: 100, Keys: 100, Left: 3})
	for id := uint64(2); id < 30; id++ {
		d.join(id, 1, "")
		d.submit(int(id), d.inSpot(""))
		d.settle()
		leave := down(id, 1)
		leave.GetMemberDown().Reason = directory.Left
		d.apply(leave, cancel(int(id)))
		d.settle()
	}
	byID := 0
	for id := range core.NodeID(30) {
		if d.fleet.Host(id) != nil {
			byID++
		}
	}
	if len(d.fleet.Hosts()) != 4 || byID != 4 {
		t.Errorf("the dispatcher has %d hosts, %d by ID; want the member and 3 that left", len(d.fleet.Hosts()), byID)
	}
}

// greedyNeed makes each attempt record 64 KB of piece numbers.
func greedyNeed() (words string) {
	for i := range wire.MaxAmounts {
		words += fmt.Sprintf("x%02d=1024 ", i)
	}
	return words
}

func TestLargeNeedsOfAPoolsOpenAttemptsAreBounded(t *testing.T) {
	d := pooled(t, core.FeaturesNow)
	for id := uint64(2); id < 300; id++ {
		d.join(id, 1, greedyNeed(), &wire.Definition{Name: "job", Need: things(t, greedyNeed())})
	}
	d.submit(1, &wire.Spec{Name: "job", Pool: "spot", Array: 300})
	d.settle()
	planned := len(d.state.OpenGrants())
	if want := fleet.MaxLargeNeeds/fleet.LargeSize(things(t, greedyNeed())) + 1; planned != want {
		t.Errorf("%d attempts are planned, want %d", planned, want)
	}
}

func TestLeaderSlowsAPoolThatFillsRecordsWhichAreNotTrimmed(t *testing.T) {
	d := pooled(t, core.FeaturesWorkers)
	d.join(2, 8, greedyNeed(), &wire.Definition{Name: "job", Need: things(t, greedyNeed())})
	d.submit(1, &wire.Spec{Name: "job", Pool: "spot", Array: 1000})
	giveBack := func() (granted bool) {
		d.settle()
		for _, task := range d.state.OpenOn(2) {
			d.do(Refused{Node: 2, Task: core.TaskID(task.Id), Fence: core.Fence(ledger.OpenAttempt(task).Fence)})
			granted = true
		}
		return granted
	}
	attempts := 0
	for attempts < 400 && giveBack() {
		attempts++
	}
	if attempts < 250 || attempts > 300 {
		t.Fatalf("the worker got %d attempts at once, want about 270, for 16 MiB", attempts)
	}
	d.after(fleet.LargePause + time.Second)
	d.apply(cancel(9)) // any entry tells the time
	if first, second := giveBack(), giveBack(); !first || second {
		t.Errorf("after a pause the worker got an attempt: %t, and another: %t; want only the first", first, second)
	}
}
