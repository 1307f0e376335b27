package ledger

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/jobstate"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// departures returns the ways in which worker 2 can go once it is down.
func departures() map[string]*wire.Command {
	lapse := forget(2, 1, false)
	lapse.GetForget().Lapsed = true
	return map[string]*wire.Command{
		"leaves": down(directory.Left, 2, 1), "lapses": lapse, "is forgotten": forget(2, 1, false), "is forgotten by force": forget(2, 1, true),
	}
}

// fleet returns a book at a level with the member 1 and the worker w. That has joined with token 1,
// and token 2 is for the same pool.
func fleet(t *testing.T, level core.Features) *book {
	b := newBook(t)
	b.Trust([]byte("ca"), &wire.Credential{Node: 1, Name: "a", SignKey: key(1), WrapKey: key(101)}, &wire.JoinToken{Id: tokenID(0), Hash: key(200)})
	b.yes(coming(1, "a"))
	b.yes(raise(uint32(level)))
	for n := range byte(2) {
		token := makeToken(n+1, time.Hour, 0)
		token.GetCreateToken().Worker, token.GetCreateToken().ForgetAfterNanos = &wire.WorkerRights{Pool: "p"}, int64(authority.LeastForgetAfter)
		b.yes(token)
	}
	b.yes(admitting(1, 2, "w"))
	b.yes(coming(2, "w"))
	b.yes(offers(2, true))
	return b
}

func onWorker(s *wire.Spec) *wire.Spec {
	s.On, s.Pool = "w", "p"
	return s
}

func TestWorkThatWaitsForAMachineEndsHoweverItGoes(t *testing.T) {
	for name, departure := range departures() {
		t.Run(name, func(t *testing.T) {
			b := fleet(t, core.FeaturesNow)
			b.bounds.window = 2
			b.yes(submit(1, onWorker(spec("queued"))))
			b.yes(submit(2, onWorker(lined(7))))
			b.yes(submit(3, onWorker(spec("running"))))
			running := b.again(3, 2)
			b.yes(submit(4, spec("elsewhere")))
			b.yes(submit(5, onWorker(after(4))))
			sc := b.scheduled(schedule("s", onWorker(spec("nightly"))))
			b.yes(down(Crash, 2, 1))
			b.now += int64(authority.LeastForgetAfter)
			b.yes(departure)
			b.yes(requeue(3, running))
			b.runs(b.task(4), exit(0))
			b.yes(fireAt(sc, b.now))
			for _, n := range []byte{1, 3, 5} {
				b.wantStatus(n, Failed, "not reached: w has left the cluster")
			}
			b.wantStatus(2, Failed, "7 of 7 did not succeed")
			if sc := b.wantCounts("s", 0, 1); !jobstate.IsFailing(StateOf(sc)) {
				t.Errorf("the schedule is not failing: %v", sc)
			}
		})
	}
}

func TestATaskWaitsForTheMachineThatReplacesItsOwn(t *testing.T) {
	b := fleet(t, core.FeaturesNow)
	b.yes(submit(1, onWorker(spec("queued"))))
	b.yes(down(Crash, 2, 1))
	b.yes(admitting(1, 3, "w", replacing))
	b.wantStatus(1, Queued, "")
}

func TestTheTokenOfADepartedMachineIsRemembered(t *testing.T) {
	for name, departure := range departures() {
		for level, want := range map[core.Features]int{core.FeaturesDeparture - 1: 2, core.FeaturesDeparture: 1} {
			b := fleet(t, level)
			b.yes(down(Crash, 2, 1))
			b.now += int64(authority.LeastForgetAfter)
			b.yes(departure)
			b.reload()
			if forgotten := departure.GetForget(); forgotten != nil && !forgotten.Lapsed {
				want-- // its own is revoked
			}
			tokens := b.TokensOfDeparted(2, b.now)
			if len(tokens) != want || want == 1 && level == core.FeaturesDeparture && string(tokens[0].Id) != string(tokenID(1)) {
				t.Errorf("level %d, the worker %s: its tokens are %v, want %d", level, name, tokens, want)
			}
		}
	}
}

func TestANewAuthorityEndsTheElementsOfTheMemberThatItDisplaces(t *testing.T) {
	b := fleet(t, core.FeaturesNow)
	s := everywhere()
	s.OnFailure = "page"
	b.yes(submit(1, s))
	b.Succeed([]byte("new"), &wire.Credential{Node: 9, Name: "a", SignKey: key(9), WrapKey: key(109)}, &wire.JoinToken{Id: tokenID(9), Hash: key(209)})
	b.reload()
	b.wantStatus(1, Failed, "1 of 1 did not succeed")
}

func TestAHeldTaskForAListOfMachinesFailsIfOneOfThemGoes(t *testing.T) {
	for _, departure := range []*wire.Command{down(directory.Left, 2, 1), forget(2, 1, true)} {
		b := bookAt(t, core.FeaturesNow)
		name := b.directory.Find(2).Row.Name
		b.yes(submit(1, spec("first")))
		listed := after(1)
		listed.All, listed.Among = true, []uint64{1, 2}
		b.yes(submit(2, listed))
		b.yes(departure)
		b.runs(b.task(1), exit(0))
		b.run(2, 1, 1, exit(0))
		if task := b.task(2); task.Status != Failed || !strings.HasPrefix(task.Reason, "web2 was not reached: ") {
			t.Errorf("the task is %s: %s", task.Status, task.Reason)
		}
		if got := b.task(2).Missing[0]; got.Name != name || got.Why != directory.Left {
			t.Errorf("the task misses %v, want %s, which has left", got, name)
		}
	}
}
