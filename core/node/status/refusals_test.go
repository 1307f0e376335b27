package status

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestACommandLooksDoneOnlyIfItIsKnownToBe(t *testing.T) {
	var r refusals
	refuse := func(fence core.Fence) {
		r.add(&ledger.Outcome{Fence: fence, Verdict: wire.VerdictOf(core.Faultf(core.CodeNo, "taken"))})
	}
	check := func(want map[core.Fence]string) {
		t.Helper()
		for fence, outcome := range want {
			if got := r.outcome(fence); got != outcome {
				t.Errorf("command %d: %q, want %q", fence, got, outcome)
			}
		}
	}
	r.add(&ledger.Outcome{Fence: 5})
	refuse(6)
	check(map[core.Fence]string{4: "unknown", 5: "", 6: "refused"})
	for i := range core.Fence(maxRefusals) {
		refuse(8 + i)
	}
	check(map[core.Fence]string{6: "unknown", 7: "", 8: "refused"})
}
