package ledger

import (
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// counted returns the n-th ID of a program that counts them.
func counted(n uint32) core.TaskID { return ElementID(tid(0), n) }

func submitAs(id core.TaskID, s *wire.Spec) *wire.Command {
	return &wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: s}}}
}

func (b *book) wantCounted(n uint32, status string) *wire.Task {
	b.Helper()
	t, _ := b.Task(counted(n))
	if t.GetStatus() != status {
		b.Fatalf("ID %d is %v, want a task that is %s", n, t, status)
	}
	return t
}

func TestATaskWhoseIDsAreInUseIsRefused(t *testing.T) {
	hooked, later := spec("hooked"), array(3, 0)
	hooked.OnFailure, later.AtNanos = "page", 1<<62
	for name, c := range map[string]struct {
		first, second *wire.Command
	}{
		"an element meets a task":            {submitAs(counted(2), spec("a")), submitAs(counted(3), array(2, 0))},
		"elements meet":                      {submitAs(counted(4), array(1, 0)), submitAs(counted(7), array(2, 0))},
		"a task looks like a repeat":         {submitAs(counted(4), array(2, 0)), submitAs(counted(5), array(2, 0))},
		"a task meets a line not yet open":   {submitAs(counted(0), lined(1000)), submitAs(counted(900), spec("a"))},
		"elements meet those of a held task": {submitAs(counted(8), later), submitAs(counted(12), array(7, 0))},
		"a hook meets a task":                {submitAs(FollowUpID(counted(1)), spec("a")), submitAs(counted(1), hooked)},
		"a task meets a hook":                {submitAs(counted(1), hooked), submitAs(FollowUpID(counted(1)), spec("a"))},
		"a run by hand meets a task":         {submitAs(tid(1), spec("a")), fireByHand("s", 1)},
	} {
		t.Run(name, func(t *testing.T) {
			b := chained(t)
			b.scheduled(schedule("s", spec("s")))
			b.yes(c.first)
			b.no(core.CodeBadInput, c.second)
		})
	}
}

func TestCountedIDsThatLeaveRoomAreAccepted(t *testing.T) {
	b := chained(t)
	for n := uint32(0); n < 64; n += 4 {
		s := array(3, 0)
		s.AtNanos = int64(n%8) << 60
		b.yes(submitAs(counted(n), s))
	}
}

func TestOverlapsAgreesWithListingTheIDs(t *testing.T) {
	for distance := range uint32(40) {
		for m := range uint32(18) {
			for n := range uint32(18) {
				ids, want := map[core.TaskID]bool{}, false
				for i := range m + 1 {
					ids[ElementID(counted(64), i)] = true
				}
				for j := range n + 1 {
					want = want || ids[ElementID(counted(64+distance), j)]
				}
				if got := overlaps(counted(64), m, counted(64+distance), n); got != want {
					t.Fatalf("distance %d, %d and %d elements: got %t, want %t", distance, m, n, got, want)
				}
			}
		}
	}
}

func TestAHiddenTaskSurvivesASnapshotAndEndsWithTheUpgrade(t *testing.T) {
	b := bookAt(t, core.FeaturesOwnIDs-1)
	b.yes(submitAs(counted(2), spec("single")))
	b.yes(assignTo(counted(2), 1, 1, 1))
	b.yes(submitAs(counted(3), array(2, 0)))
	b.reload()
	if e := b.wantCounted(2, Queued); e.N != 1 {
		t.Fatalf("the ID means %v, want element 1", e)
	}
	b.yes(raise(uint32(core.FeaturesNow)))
	b.runs(b.wantCounted(2, Queued), exit(0))
	b.runs(b.wantCounted(1, Queued), exit(0))
	b.wantCounted(3, Succeeded)
	if single := b.wantCounted(2, Unknown); !strings.Contains(single.Reason, "its ID was also given to") {
		t.Errorf("the hidden task has the reason %q, want one that names the cause", single.Reason)
	}
}
