package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

func retrySpec(of byte) *wire.Spec {
	s, id := spec("extract"), tid(of)
	s.Retry = &wire.Retry{Of: id[:], Original: id[:]}
	return s
}

func TestLinksBetweenTasksNeedTheirLevel(t *testing.T) {
	id := tid(1)
	stage := spec("load")
	stage.Files, stage.From = &wire.Blob{}, []*wire.Source{{Task: id[:], Original: id[:]}}
	for _, s := range []*wire.Spec{stage, retrySpec(1)} {
		b := newBook(t)
		b.features = core.FeaturesPipelines - 1
		b.no(core.CodeBusy, submit(2, s))
		b.features = core.FeaturesPipelines
		b.yes(submit(2, s))
	}
}

func TestARetryIsRefusedIfItsPlanHasMissedAnother(t *testing.T) {
	b := newBook(t)
	b.features = core.FeaturesPipelines
	b.yes(submit(1, spec("extract")))
	planned := func(n, newest byte) *wire.Command {
		c := submit(n, retrySpec(1))
		c.GetSubmit().NoRetryAfter = b.task(newest).Order
		return c
	}
	b.yes(planned(2, 1))
	b.yes(planned(2, 1)) // the same request again
	b.no(core.CodeBusy, planned(3, 1))
	b.yes(planned(3, 2))
	b.yes(submit(4, retrySpec(1)))
	if got := b.Retries(tid(1)); len(got) != 3 {
		t.Errorf("the task has %d retries, want 3", len(got))
	}
}
