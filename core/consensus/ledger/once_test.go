package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func TestAMemberHasTasksOfTheWholeClusterRunOnce(t *testing.T) {
	b := newBook(t)
	b.up(2)
	b.features = core.FeaturesNow
	offers := func(node uint64, o *wire.Offer) {
		t.Helper()
		o.Node = node
		b.yes(&wire.Command{Proposer: node, Body: &wire.Command_Offer{Offer: o}})
	}
	offers(1, &wire.Offer{Free: true, Tasks: []*wire.Definition{{Name: "sync", Idempotent: true}, {Name: "say"}}})
	free := &wire.Spec{Name: "tar", Argv: []string{"tar"}}
	if by := b.OnceBy(free); by != "" {
		t.Fatalf("nobody has asked for it, but %s", by)
	}
	offers(2, &wire.Offer{Free: true, RunOnce: true})
	for _, c := range []struct {
		what string
		spec *wire.Spec
		once bool
	}{
		{"a command", free, true},
		{"a task", &wire.Spec{Name: "say"}, true},
		{"one that is called idempotent", &wire.Spec{Name: "sync"}, false},
		{"a command of that name", &wire.Spec{Name: "sync", Argv: []string{"sync"}}, true},
		{"--rerun", &wire.Spec{Name: "tar", Argv: []string{"tar"}, Rerun: true}, false},
		{"--retries", &wire.Spec{Name: "tar", Argv: []string{"tar"}, Retries: 1}, false},
	} {
		if got := b.AtMostOnce(c.spec); got.Once != c.once || c.spec.Once {
			t.Errorf("%s: at most once is %v", c.what, got.Once)
		}
	}
	sc := b.scheduled(schedule("backup", free))
	if o := b.yes(fireAt(sc, b.now+1e9)); !o.Task.Spec.Once {
		t.Errorf("a schedule's task is %v", o.Task)
	}
	b.yes(down("left", 2, 1))
	if by := b.OnceBy(free); by != "" {
		t.Errorf("%s has left, and its word goes on", by)
	}
}
