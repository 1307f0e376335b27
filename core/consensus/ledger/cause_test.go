package ledger

import (
	"testing"

	"hb/core"
	"hb/core/wire"
)

// Logs and histories of released versions hold these reasons.
func TestStoredReasonsKeepTheirCauses(t *testing.T) {
	for reason, want := range map[string]core.Cause{
		"":                             "",
		"cancelled":                    core.CauseCancelled,
		"not started: 3 failed before": core.CauseNotStarted,
		"left out: db1 is drained":     core.CauseSkipped,
		"exit code 1":                  core.CauseOther,
	} {
		if got := ReasonCause(&wire.Task{Reason: reason}); got != want {
			t.Errorf("%q has the cause %q, want %q", reason, got, want)
		}
	}
}

// A machine with hb 0.6 ignores the cause of a verdict, and looks for the words that wire.Verdict.Fault knows.
func TestVerdictsKeepTheWordsThatReleasesRead(t *testing.T) {
	b := fleet(t, core.FeaturesNow)
	verdicts := map[core.Cause]*wire.Verdict{core.CauseIDTooOld: TooOld(tid(1))}
	verdicts[core.CauseUnknownToken] = b.do(admitting(9, 3, "x"))[0].Verdict
	verdicts[core.CauseNameInUse] = b.do(admitting(1, 3, "w"))[0].Verdict
	b.yes(forget(2, 1, true))
	verdicts[core.CauseForgotten] = b.do(admitting(2, 2, "w"))[0].Verdict
	for want, v := range verdicts {
		if got := core.Cause(v.GetCause()); got != want {
			t.Fatalf("%v has the cause %q, want %q", v, got, want)
		}
		v.Cause = ""
		if got := v.Fault().Cause; got != want {
			t.Errorf("the words %q mean %q, want %q", v.Message, got, want)
		}
	}
}
