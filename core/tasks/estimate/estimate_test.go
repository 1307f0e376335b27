package estimate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"hb/core"
	"hb/core/wire"
)

func shell(line string) Key { return KeyOf(&wire.Spec{Name: "sh", Argv: []string{"sh", "-c", line}}) }

func ran(seconds, cpu float64) *wire.Result {
	return &wire.Result{EndedNanos: int64(seconds * 1e9), CpuNanos: int64(cpu * 1e9)}
}

func pair() (*Model, *Member, *Member) {
	m := &Model{}
	return m, m.NewMember(0), m.NewMember(0)
}

func near(t *testing.T, what string, got, want float64) {
	t.Helper()
	if !(math.Abs(got-want) <= 0.05*want) {
		t.Errorf("%s is %g, want %g", what, got, want)
	}
}

func TestALengthFollowsItsOwnJob(t *testing.T) {
	m, a, b := pair()
	for _, seconds := range []float64{2, 2, 2, 3600} {
		m.Record(0, shell("x"), a, ran(seconds, 0))
	}
	near(t, "the length after one odd run", m.Length(shell("x")).Seconds, 2)
	near(t, "that of another program", m.Length(KeyOf(&wire.Spec{Name: "other"})).Seconds, 0)
	near(t, "that of a weight", m.Length(KeyOf(&wire.Spec{Name: "sh", Weight: 7})).Seconds, 7)
	for range jobRuns {
		m.Record(0, shell("x"), a, ran(5, 0))
		m.Record(0, shell("y"), b, ran(300, 0))
	}
	near(t, "the length of a job that grew", m.Length(shell("x")).Seconds, 5)
	near(t, "the slowness of the member with the long job", b.Slowness(), 1)
}

func TestSpeedsAreLearnedAndForgotten(t *testing.T) {
	m, a, b := pair()
	for range 4 {
		m.Record(0, shell("x"), a, ran(1, 0))
		m.Record(0, shell("x"), b, ran(4, 0))
	}
	near(t, "the ratio", b.Slowness()/a.Slowness(), 4)
	for at, want := range map[time.Duration]int{39 * time.Second: 4, 40 * time.Second: 0} {
		if n, _, _ := m.Runs(core.Instant(at), shell("x"), b); n != want {
			t.Errorf("after %v there are %d runs", at, n)
		}
	}
	a.Report(core.Instant(time.Hour), core.Load{})
	b.Report(core.Instant(time.Hour), core.Load{})
	near(t, "the ratio after an hour", b.Slowness()/a.Slowness(), 2)
}

func TestMixedLengthsMakeNoMemberSlow(t *testing.T) {
	for seed := range uint64(20) {
		m, a, b := pair()
		luck := rand.New(rand.NewPCG(seed, 1))
		for i := range 400 {
			m.Record(0, shell("x"), []*Member{a, b}[i%2], ran(math.Pow(100, luck.Float64()), 0))
		}
		if ratio := a.Slowness() / b.Slowness(); ratio < 0.5 || ratio > 2 {
			t.Errorf("seed %d: a ratio of %.2f", seed, ratio)
		}
	}
}

func TestOtherLoadSlowsOnlyWhatComputes(t *testing.T) {
	m, idle, busy := pair()
	busy.Report(0, core.Load{BusyPermille: 900})
	for range 9 {
		m.Record(0, shell("wait"), idle, ran(1, 0))
		m.Record(0, shell("wait"), busy, ran(1, 0))
		m.Record(0, shell("compute"), idle, ran(1, 1))
		m.Record(0, shell("compute"), busy, ran(10, 1))
	}
	for line, want := range map[string]float64{"wait": 1, "compute": 10, "unknown": 10} {
		near(t, "the factor of "+line, m.Length(shell(line)).Factor(busy, busy.Share()), want)
	}
}

func TestManyCommandsDoNotDisplaceARecurringJob(t *testing.T) {
	m, a, _ := pair()
	for i := range 3 * maxEntries {
		m.Record(0, shell(fmt.Sprint(i)), a, ran(1, 0))
		if i%1000 == 0 {
			m.Record(0, shell("x"), a, ran(9, 0))
		}
	}
	if l := m.Length(shell("x")); l.Runs != 25 || len(m.jobs)+len(m.older) > 2*maxEntries {
		t.Errorf("%+v among %d jobs", l, len(m.jobs)+len(m.older))
	}
}
