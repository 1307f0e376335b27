package membership_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/membership"
	"hb/core/membership/detect"
)

// The comment of package swim lists these rules. Those that have no switch are planted as bugs by
// scripts/cmd/mutants.
func TestEachRuleHasAScenarioThatIsWorseWithoutIt(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: what each rule is worth is NOT tested")
	}
	worse := map[detect.Extras]string{
		detect.AdaptedTimeout: "suspicions under loss",
		detect.LocalHealth:    "suspicions by a half-deaf member",
		detect.Confirmation:   "deaths under loss",
		detect.Buddy:          "deaths of a half-deaf member",
		detect.Bulletins:      "kill",
		detect.Correction:     "deaths under loss",
		detect.IsolationGate:  "suspicions after outages",
		detect.PauseGate:      "suspicions after pauses",
		detect.SilenceGate:    "deaths of a member that is briefly deaf",
		detect.Refusal:        "kill",
		detect.Verification:   "rack fails",
		detect.Corroboration:  "deaths by a mute member",
		detect.AntiEntropy:    "missed death",
		detect.Healing:        "partition heals",
		detect.RingLane:       "rack fails",
		detect.Persistence:    "suspicions under loss",
		detect.Damping:        "lossy member is known",
		detect.SecondLook:     "lossy member is known",
	}
	swim := cluster(t, 1, 2).nodes[0].m
	for rule := detect.Extras(1); detect.AllExtras.Has(rule); rule <<= 1 {
		if !swim.Uses(rule) {
			continue
		}
		s, ok := scenarios()[worse[rule]]
		if !ok {
			t.Fatalf("%v has no scenario", rule)
		}
		with, without := s.cost(t, 0), s.cost(t, rule)
		t.Logf("%s: %.2f, and %.2f without %v", worse[rule], with, without, rule)
		if without <= 1.2*with {
			t.Errorf("%v: want a fifth more without it", rule)
		}
	}
}

func wantCost(t *testing.T, name string, most float64) {
	t.Helper()
	if got := scenarios()[name].cost(t, 0); got > most {
		t.Errorf("%s: got %.2f, want at most %.2f", name, got, most)
	}
}

func TestAMemberThatIsBackJudgesQuickly(t *testing.T) { wantCost(t, "crash after isolation", 5.5) }

func TestAMemberThatIsBackAccusesNobody(t *testing.T) { wantCost(t, "suspicions after outages", 1) }

func TestAMemberThatIsBackSoonLearnsOfADeath(t *testing.T) { wantCost(t, "missed death", 2.5) }

func TestACrashIsConfirmedAlthoughItsObserversCrashToo(t *testing.T) {
	wantCost(t, "rack fails", 5.25)
	wantCost(t, "half fail", 6)
}

func TestAMemberThatIsBackSoonLearnsOfAnothersReturn(t *testing.T) {
	for seed := range uint64(60) {
		l := cluster(t, seed/2, 3+2*int(seed%2))
		l.impair(l.nodes[0], 1, 1, 7*time.Second)
		l.impair(l.nodes[1], 1, 1, 7*time.Second)
		l.until(time.Second, "the second is back", func() bool { return l.agree(core.Alive, l.nodes[1]) })
		l.until(100*time.Millisecond, "it knows of the first", l.allAlive)
	}
}

func TestAMemberThatKeepsDyingIsOnProbation(t *testing.T) {
	l := cluster(t, 1, 3)
	judge, flapping := l.nodes[0].m, l.nodes[1]
	recoveries := 0
	for range 10 {
		l.impair(flapping, 1, 1, 7*time.Second)
		l.run(2 * time.Second)
		if row, _ := judge.Table().Get(flapping.id); row.Status == core.Alive && judge.Recovered(l.now, row) {
			recoveries++
		}
	}
	if recoveries != 1 {
		t.Errorf("it counted as recovered after %d of 10 outages, want only after the first", recoveries)
	}
}

func TestMissedHeartbeatsStartASearchForTheDead(t *testing.T) {
	for seed := range uint64(5) {
		l := cluster(t, seed, 2)
		l.impair(l.nodes[0], 1, 1, time.Minute) // each calls the other dead
		l.step(l.nodes[0], membership.Missed{ID: 3})
		l.until(100*time.Millisecond, "both alive", l.allAlive)
	}
}

func TestAVoterIsSuspectedOnePeriodAfterItsHeartbeatsAreMissed(t *testing.T) {
	for seed := range uint64(10) {
		l := cluster(t, seed, 5)
		l.silent = true
		leader := l.nodes[0]
		voter := l.nodes[1]
		l.kill(voter)
		l.step(leader, membership.Missed{ID: voter.id})
		l.until(1050*time.Millisecond, "it is suspected", func() bool { return leader.status(voter) == core.Suspect })
	}
}
