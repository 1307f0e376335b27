package sim

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/control"
	"hb/core/node"
	"hb/core/problems"
	collect "hb/core/problems/gather"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

// warningsBound is how long warnings may take to reach all members, or to leave them. The other half
// of the promised half minute is for the driver, which finds them.
const warningsBound = 15*time.Second + 500*time.Millisecond

// A patientBackend lets time pass until a host has answered.
type patientBackend struct {
	w    *World
	host int
}

func (b patientBackend) Ask(_ context.Context, q node.Request) <-chan node.Reply {
	c := b.w.Ask(b.host, q)
	b.w.advance(func() bool { return c.Done }, 5*time.Second)
	replies := make(chan node.Reply, 1)
	replies <- node.Reply{Body: c.Answer(), Last: true}
	return replies
}

// problemsOfOthers returns what hb status on a member shows of other machines' own problems.
func problemsOfOthers(t *testing.T, w *World, host int) []api.Problem {
	t.Helper()
	f, err := collect.Facts(t.Context(), control.Local(patientBackend{w, host}), collect.Quick)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(problems.Judge(f).Problems, func(p api.Problem) bool { return p.Machine == "" })
}

// warn lets a host's driver find the problems with these codes.
func warn(w *World, host int, codes ...string) {
	var list []*wire.Warning
	for _, code := range codes {
		list = append(list, &wire.Warning{Code: code, What: "it is ill", Remedy: []string{"cure it: true"}})
	}
	h := w.hosts[host]
	h.deliver(h.life, node.Warned{List: list})
}

func TestEveryMemberShowsTheWarningsOfAllMachines(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 3, Full: 60}, func(t *testing.T, seed uint64) {
		const members, worker = 5, 5
		w := New(Options{Seed: seed, Nodes: members + 1, Workers: 1, Voters: 3, Sealed: true, Trace: simtest.Trace()})
		defer w.Close()
		w.Start(len(w.hosts))
		passes(t, w, 20*time.Second)
		luck := w.chance("warnings")
		ill := map[int][]string{}
		for round := range 8 {
			for range 3 {
				host := luck.IntN(len(w.hosts))
				ill[host] = []string{"config", "damage", "disk-slow"}[:luck.IntN(4)]
				warn(w, host, ill[host]...)
			}
			// The reports are still on their way.
			switch victim := luck.IntN(len(w.hosts)); luck.IntN(4) {
			case 0:
				victim = w.Leader()
				fallthrough
			case 1:
				w.Kill(victim)
				delete(ill, victim)
				passes(t, w, time.Second)
				w.Restart(victim)
			case 2:
				w.Firewall(victim, true)
				passes(t, w, 8*time.Second)
				w.Firewall(victim, false)
			}
			passes(t, w, warningsBound)
			for asker := range members {
				var want, got []string
				for _, host := range slices.Sorted(maps.Keys(ill)) {
					severity := api.Warning
					if host == worker {
						severity = api.Note
					}
					for _, code := range ill[host] {
						if host != asker {
							want = append(want, fmt.Sprint(w.hosts[host].name, " ", code, " ", severity))
						}
					}
				}
				for _, p := range problemsOfOthers(t, w, asker) {
					got = append(got, fmt.Sprint(p.Machine, " ", p.Code, " ", p.Severity))
				}
				slices.Sort(got)
				if !slices.Equal(got, want) {
					t.Fatalf("round %d: %s shows %q, want %q", round, w.hosts[asker].name, got, want)
				}
			}
		}
	})
}

func TestOnlyMachinesWithWarningsSendAny(t *testing.T) {
	w := startPool(t).World
	ill := (w.Leader() + 1) % poolMembers
	reports := 0
	w.metered = func(h *host, ev node.Event) []node.Effect {
		effects := h.m.Step(h.clock(), ev)
		for _, f := range effects {
			frame, _ := f.(node.SendFrame)
			if e, _ := wire.DecodeEnvelope(frame.Data); e.GetWarnings() != nil || e.GetWorkerHello().GetWarnings() != nil {
				reports++
			}
		}
		return effects
	}
	for _, x := range []struct {
		codes    []string
		min, max int
	}{{nil, 0, 0}, {[]string{"config"}, 12, 13}, {nil, 1, 1}, {nil, 0, 0}} {
		reports = 0
		for range 60 { // as a driver that looks too often
			for host := range w.hosts {
				if host != ill {
					warn(w, host)
				}
			}
			warn(w, ill, x.codes...)
			passes(t, w, time.Second)
		}
		if reports < x.min || reports > x.max {
			t.Errorf("with the warnings %q, %d reports were sent in a minute, want %d to %d", x.codes, reports, x.min, x.max)
		}
	}
}

func TestAWorkerCannotFloodOrMisleadTheList(t *testing.T) {
	w := startPool(t).World
	for host := poolMembers; host < len(w.hosts); host++ {
		list := []*wire.Warning{
			{Code: "disk-full", What: "full\n\x1b[2J" + strings.Repeat("x", 5000), Remedy: []string{"run this: rm -r /"}, Value: new(math.NaN())},
			{Code: "no-quorum", What: "the cluster has stopped"},
		}
		for i := range 100 {
			list = append(list, &wire.Warning{Code: fmt.Sprint("invented-", host, i)})
		}
		h := w.hosts[host]
		h.deliver(h.life, node.Warned{List: list})
	}
	passes(t, w, warningsBound)
	got := problemsOfOthers(t, w, 0)
	if len(got) != 1 || got[0].Severity != api.Note || got[0].Code != "disk-full" {
		t.Fatalf("got %v, want one note disk-full", got)
	}
	text := fmt.Sprint(got[0].What, got[0].Remedy)
	if len(text) > 600 || strings.ContainsAny(text, "\n\x1b") || strings.Contains(text, "rm -r") || got[0].Value != nil {
		t.Errorf("got %q, want a short line without the worker's remedy", text)
	}
	for _, h := range w.hosts[poolMembers:] {
		if !strings.Contains(got[0].What, h.name) {
			t.Errorf("%q does not name %s", got[0].What, h.name)
		}
	}
}

func TestALeaderOfTheLastReleaseGetsNoWarnings(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 3})
	defer w.Close()
	for host := range w.hosts {
		w.Install(host, core.FeaturesWarnings-1)
	}
	w.Start(3)
	passes(t, w, 10*time.Second)
	upgrade(t, w, 1, core.FeaturesNow)
	upgrade(t, w, 2, core.FeaturesNow)
	if w.Leader() != 0 {
		t.Fatalf("host %d leads, want the founder", w.Leader())
	}
	warn(w, 1, "config")
	passes(t, w, warningsBound)
	if got := problemsOfOthers(t, w, 2); len(got) > 0 {
		t.Errorf("the old leader was sent %v", got)
	}
}
