package membership_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"hb/core"
	"hb/core/machinekit/overload"
	"hb/core/membership"
)

// deadAfterSilence is the bound of hb-guarantees(7).
const deadAfterSilence = 5500 * time.Millisecond

// crashAfterReturn cuts off one member for five seconds, and crashes one as soon as it is back.
// It returns how long it takes until all call that one dead.
func crashAfterReturn(l *lab, r *rand.Rand) time.Duration {
	upTo := func(most time.Duration) time.Duration { return time.Duration(r.Int64N(int64(most))) }
	l.run(upTo(9 * time.Second))
	l.impair(l.nodes[r.IntN(len(l.nodes))], 1, 1, 4500*time.Millisecond+upTo(time.Second))
	l.until(time.Minute, "all are alive", l.allAlive)
	l.run(upTo(200 * time.Millisecond))
	victim := l.nodes[r.IntN(len(l.nodes))]
	l.silent = true
	l.kill(victim)
	return l.until(time.Minute, "it is dead", func() bool { return l.agree(core.Dead, victim) })
}

func TestACrashRightAfterAReturnIsKnownInTime(t *testing.T) {
	for seed := range uint64(600) {
		members := []int{3, 4, 5, 5, 6, 9}[seed%6]
		if took := crashAfterReturn(cluster(t, seed, members), rand.New(rand.NewPCG(seed, 1))); took > deadAfterSilence {
			t.Errorf("seed %d, %d members: dead after %v, want at most %v", seed, members, took, deadAfterSilence)
		}
	}
}

func TestOneOfTwoMembersKnowsOfACrashInTime(t *testing.T) {
	for seed := range uint64(300) {
		if took := crashAfterReturn(cluster(t, seed, 2), rand.New(rand.NewPCG(seed, 1))); took > deadAfterSilence {
			t.Errorf("seed %d: dead after %v, want at most %v", seed, took, deadAfterSilence)
		}
	}
}

func TestTwoMembersSurviveShortStopsAndPacketLoss(t *testing.T) {
	for seed := range uint64(30) {
		l := cluster(t, seed, 2)
		l.run(time.Duration(seed) * 97 * time.Millisecond)
		l.pause(l.nodes[1], 3*time.Second)
		l.run(10 * time.Second)
		l.impair(l.nodes[1], 0.3, 0.3, 10*time.Minute)
		for _, s := range l.nodes {
			if by := l.everCalled(core.Dead, s, 0); len(by) > 0 {
				t.Errorf("seed %d: %s was called dead by %v", seed, s.id, by)
			}
		}
	}
}

func TestLightOverloadDelaysAVerdictOnlyByItsSlack(t *testing.T) {
	for seed := range uint64(100) {
		l := newLab(t, seed)
		l.overload = new(overload.Gauge)
		l.found(5)
		l.overload.ObserveQueue(l.now, 4)
		limit := time.Duration(float64(deadAfterSilence) * (time.Second + l.overload.Slack()).Seconds())
		if took := crashAfterReturn(l, rand.New(rand.NewPCG(seed, 1))); took > limit {
			t.Errorf("seed %d: dead after %v, want at most %v", seed, took, limit)
		}
	}
}

func TestOneRefusalLeavesAStoppedProcessItsThreeSeconds(t *testing.T) {
	for seed := range uint64(100) {
		l := cluster(t, seed, 5)
		l.run(time.Duration(seed) * 17 * time.Millisecond)
		judge, stopped := l.nodes[0], l.nodes[1]
		l.pause(stopped, 3*time.Second)
		l.step(judge, membership.Refused{Addr: stopped.addr})
		l.step(judge, membership.Refused{Addr: stopped.addr})
		l.run(10 * time.Second)
		if by := l.everCalled(core.Dead, stopped, 0); len(by) > 0 {
			t.Errorf("seed %d: called dead by %v", seed, by)
		}
	}
}
