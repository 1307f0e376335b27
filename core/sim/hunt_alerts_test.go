package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/status"
	"hb/core/sim/simtest"
)

// TestHuntAlerts plays the faults of a hunt against jobs that break and heal, and judges what hb says of them.
// With -v it prints how often each demand had something to check.
//
// The files hunt_alerts_*_test.go have the parts. The user defines and changes the jobs. The history
// records what has happened to each, and the truth follows from that alone. The judge compares the
// messages and the views with the truth. None of them reads the state of a schedule in the ledger.
func TestHuntAlerts(t *testing.T) {
	checked := map[string]int{}
	simtest.Each(t, simtest.Counts{Short: 1, Full: 30, First: 1}, func(t *testing.T, seed uint64) {
		h := newAlertHunt(t, seed)
		defer h.w.Close()
		h.judge.checked = checked
		h.play()
		if err := h.w.Err(); err != nil {
			t.Error(err)
		}
		for _, invariant := range sortedKeys(h.judge.violations) {
			t.Errorf("seed %d at %s", seed, h.judge.violations[invariant])
		}
	})
	for _, demand := range sortedKeys(checked) {
		t.Logf("checked\t%d\t%s", checked[demand], demand)
	}
}

const (
	// alertPhases is how often a seed has a busy time and then a quiet one.
	alertPhases = 3
	// lookInterval is the time between two looks of the judge in a quiet time.
	lookInterval = 20 * time.Second
)

// An alertHunt is a hunt whose only client is the owner of some jobs. Between its series of faults
// it has quiet times, which are long enough for all of hb's reports.
type alertHunt struct {
	hunt
	user  *jobUser
	judge *alertJudge
}

func newAlertHunt(t *testing.T, seed uint64) *alertHunt {
	luck := chance(seed, "hunt of alerts")
	members := oneOf(luck, []int{3, 3, 3, 4})
	w := New(Options{Seed: seed, Nodes: members, Voters: 3, Slots: 32, Trace: simtest.Trace(), Net: Network{Stragglers: true}})
	huntConditions{}.equip(w, luck)
	w.Start(members)
	for i := range members {
		w.insist(i, status.Await{Conditions: []node.Condition{{Kind: "ready"}, {Kind: "members", N: uint64(members)}, {Kind: "voters", N: 3}}})
	}
	style := drawStyle(luck)
	style.busyVictims = false
	style.kinds = append(style.kinds, blowStop, blowPower)
	style.timeouts = append(style.timeouts, 15*time.Second, 70*time.Second) // a reboot, and a slow one
	faults := &faultSet{w: w, onChange: func() {}}
	history := newJobHistory(w, faults)
	h := &alertHunt{hunt: hunt{w: w, luck: luck, style: style, faults: faults, clients: &huntClients{}}}
	h.user = &jobUser{w: w, luck: w.chance("owner of jobs"), history: history, broken: map[string][]int{}}
	h.judge = newAlertJudge(t, history)
	w.referee.onOutcome = history.applied
	w.referee.onExit = history.exited
	w.referee.onStart = func(k *child) {
		k.exit = h.user.exitCode(k)
		h.judge.started(k)
	}
	return h
}

func (h *alertHunt) play() {
	h.user.setUp()
	h.wait(time.Duration(h.luck.Int64N(int64(30 * time.Second))))
	for range alertPhases {
		h.playBusyTime()
		h.playQuietTime()
	}
}

// playBusyTime lets the user act while faults strike. One fault may last into the next busy time, or longer.
func (h *alertHunt) playBusyTime() {
	length := time.Duration(20+h.luck.IntN(60)) * time.Second
	end := h.w.now + length
	for range 2 + h.luck.IntN(8) {
		h.w.after(time.Duration(h.luck.Int64N(int64(length))), h.user.act)
	}
	h.wait(time.Duration(h.luck.Int64N(int64(length / 2))))
	switch {
	case len(h.faults.active) > 0 && h.luck.IntN(4) > 0:
		h.faults.repairAll()
	case len(h.faults.active) == 0 && h.luck.IntN(2) == 0:
		h.faults.begin(h.draw([]blowKind{blowStop, blowStop, blowPower, blowKill, blowUnplug, blowFreeze}), forever)
	}
	for range h.luck.IntN(3) {
		h.playSeries()
	}
	h.waitFor(h.faults.haveHealed, forever)
	h.wait(max(0, end-h.w.now))
}

// playQuietTime has the judge look several times, and for longer while it has a complaint to confirm.
func (h *alertHunt) playQuietTime() {
	length := 2 * time.Minute
	if len(h.faults.active) > 0 {
		length = awayReportTime + lookInterval
	}
	end := h.w.now + length
	h.wait(faultEcho)
	for h.w.broken == nil && (h.w.now < end || len(h.judge.complaints) > 0 && h.w.now < end+time.Minute) {
		h.wait(lookInterval)
		h.judge.judgeQuietMoment(h.soundHost())
	}
	clear(h.judge.complaints)
}

// soundHost returns a random host without a fault.
func (h *alertHunt) soundHost() int {
	for {
		host := h.luck.IntN(len(h.w.hosts))
		if !slices.ContainsFunc(h.faults.active, func(b blow) bool { return b.host == host }) {
			return host
		}
	}
}

// storyLine formats a line like those of a faultSet's story, so that both can be sorted together.
func storyLine(at moment, format string, args ...any) string {
	return fmt.Sprintf("%8.3f ", at.Seconds()) + fmt.Sprintf(format, args...)
}
