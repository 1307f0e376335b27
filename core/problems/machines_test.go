package problems

import (
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

// sick is the ID of the machine that reports its warnings.
const sick = core.NodeID(7)

// seenFromB returns the facts of the healthy member b, after a has reported the warnings in its list.
func seenFromB(a *Facts) *Facts {
	b := healthy()
	b.Status.ID = "b"
	b.Status.Name = "b"
	b.Members[0].ID = sick.String()
	b.Members[0].Self = false
	b.Members[1].Self = true
	for _, w := range Warnings(a, Judge(a)) {
		b.Shared = append(b.Shared, &wire.SharedWarning{Node: uint64(sick), Warning: w})
	}
	return b
}

func TestEachWarningOfOneNodeIsAWarningOnTheOthers(t *testing.T) {
	for _, x := range incidents {
		if KindOf(x.code).Scope != Local {
			continue
		}
		a := healthy()
		x.cause(a)
		own := Judge(a).Problems[0]
		b := seenFromB(a)
		got := Judge(b).Problems
		if own.Severity == api.Note {
			if len(got) > 0 {
				t.Errorf("the note %s reaches b: %v", x.code, got)
			}
			continue
		}
		if len(got) != 1 || got[0].Code != x.code || got[0].Severity != api.Warning || got[0].Machine != "a" || got[0].What != "on a: "+own.What {
			t.Errorf("b shows %v, want a warning for %v", got, own)
		}
		if health := Health(b.Status, got); health != "degraded" {
			t.Errorf("with %s on a, b says %s", x.code, health)
		}
		if echo := Warnings(b, Judge(b)); len(echo) > 0 {
			t.Errorf("b reports %v as its own", echo)
		}
	}
}

func TestAnotherMachinesWarningIsNotShownTwiceOrAfterItsDeath(t *testing.T) {
	for name, x := range map[string]struct {
		a, b func(*Facts)
		want string
	}{
		"its clock": {
			func(f *Facts) { f.Status.WrongClocks = []api.WrongClock{{Name: "a", Ahead: 60}} },
			func(f *Facts) { f.Status.WrongClocks = []api.WrongClock{{Name: "a", Ahead: 61}} },
			"clock",
		},
		"its disk takes no writes": {
			func(f *Facts) { f.addDisk("/data", 0, 1<<20) },
			func(f *Facts) {
				f.Members[0].Tasks.Slots = new(0)
				f.Obstacles = map[string]string{sick.String(): "the disk of /data is full"}
			},
			"member-unfit",
		},
		"it has died": {
			func(f *Facts) { f.addDisk("/data", 0, 1<<20) },
			func(f *Facts) { f.down(0, "dead", "crash") },
			"member-dead",
		},
	} {
		a := healthy()
		x.a(a)
		b := seenFromB(a)
		x.b(b)
		if got := Judge(b).Problems; len(b.Shared) == 0 || len(got) != 1 || got[0].Code != x.want {
			t.Errorf("%s: got %v from %v, want only %s", name, got, b.Shared, x.want)
		}
	}
}

func TestAPoolsLineOutlastsTheWorkerWhoseTextItHas(t *testing.T) {
	f := healthy()
	for i, status := range []string{"dead", "alive", "alive"} {
		f.Members = append(f.Members, api.Member{ID: core.NodeID(i + 1).String(), Name: "w" + string(rune('1'+i)), Role: api.RoleWorker, Pool: "p", Status: status})
	}
	f.Shared = []*wire.SharedWarning{{Node: 1, Warning: &wire.Warning{Code: "damage", What: "w1 is damaged"}, Others: []uint64{2, 3}, More: 50}}
	got := slices.DeleteFunc(Judge(f).Problems, func(p api.Problem) bool { return p.Machine == "" })
	if len(got) != 1 || strings.Contains(got[0].What, "w1") || !strings.HasSuffix(got[0].What, "(also on 49 more, such as w3)") {
		t.Errorf("got %v, want a note of w2 and 49 more", got)
	}
}

func TestAConsequenceStaysOneOnTheOthers(t *testing.T) {
	a := healthy()
	a.addDisk("/data", 600<<20, 1<<20)
	got := Judge(seenFromB(a))
	if len(got.Problems) != 1 || len(got.Consequences) != 1 || got.Consequences[0].Code != "disk-reserve" {
		t.Errorf("got %v and %v, want disk-full and the consequence disk-reserve", got.Problems, got.Consequences)
	}
}

func TestThisNodesDiskHidesNoFullerOne(t *testing.T) {
	list := []api.Problem{{Code: "disk-full", Subject: "a", What: "900 MiB"}}
	for _, name := range []string{"c", "b", "d", "e"} {
		list = append(list, api.Problem{Code: "disk-full", Subject: name, Machine: name, What: "on " + name})
	}
	if got := Fold(list); len(got) != 2 || got[1].What != "on c (and 3 more: b,d,e)" {
		t.Errorf("got %v, want a's line, and c's for the others", got)
	}
}
