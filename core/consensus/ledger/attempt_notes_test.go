package ledger

import (
	"testing"

	"hb/core"
)

func TestAnAttemptKeepsWhyItWasGivenBackAndThatMemoryWasShort(t *testing.T) {
	for level, want := range map[core.Features]string{core.FeaturesAttemptNotes - 1: "", core.FeaturesAttemptNotes: "web1: no memory"} {
		b := newBook(t)
		b.yes(upAt(1, "web1", uint32(level)))
		b.yes(raise(uint32(level)))
		b.yes(submit(1, spec("job")))
		grant := assign(1, 1, 1, 1)
		grant.GetAssign().MemoryShort = true
		refusal := unstarted(1, b.yes(grant).Fence)
		refusal.GetRequeue().Reason = "web1: no memory"
		b.yes(refusal)
		b.again(1, 1)
		if a := b.task(1).Attempts[0]; a.GivenBack != want || a.MemoryShort != (want != "") {
			t.Errorf("level %d: got %v, want the reason %q, and the shortage only with it", level, a, want)
		}
	}
}
