package wire

import (
	"testing"

	"hb/core"
)

// The messages are those of hb 0.6, which sends no cause.
func TestTheVerdictsOfReleasesGetTheirCauses(t *testing.T) {
	for _, c := range []struct {
		code    core.Code
		message string
		want    core.Cause
	}{
		{65, "db1 (00000000000000ab) was forgotten by its cluster, in entry 17", core.CauseForgotten},
		{65, "db1 (00000000000000ab) was forgotten by its cluster, in log entry 17", core.CauseForgotten},
		{65, "the name db1 is taken by a living member (00000000000000ab)", core.CauseNameInUse},
		{65, "task 06eanjog800000000000000018 is older than the records that the cluster keeps: it may already have run", core.CauseIDTooOld},
		{77, "this cluster does not know the token 0102030405", core.CauseUnknownToken},
		{77, "the cluster knows no member 00000000000000ab with this key", ""},
		{1, "the lock a was forgotten by its cluster", ""},
	} {
		v := &Verdict{Code: uint32(c.code), Message: c.message}
		if got := v.Fault().Cause; got != c.want {
			t.Errorf("%q has the cause %q, want %q", c.message, got, c.want)
		}
	}
}

func TestAVerdictCarriesItsCauseWhateverItSays(t *testing.T) {
	sent := core.Faultf(core.CodeBadInput, "in other words").WithCause(core.CauseForgotten)
	if got := VerdictOf(sent).Fault(); *got != *sent {
		t.Errorf("got %+v, want %+v", got, sent)
	}
}

func TestARefusalSaysNotMemberByItsFlagOrInTheWordsOfARelease(t *testing.T) {
	for r, want := range map[*Refusal]bool{
		{NotMember: true, Reason: "in other words"}:                                         true,
		{Reason: "according to the log of db1, this node was never let in, or it has left"}: true,
		{Reason: "db1 does not know this node, but its log may be behind"}:                  false,
	} {
		if got := r.SaysNotMember(); got != want {
			t.Errorf("SaysNotMember of %v = %t, want %t", r, got, want)
		}
	}
}
