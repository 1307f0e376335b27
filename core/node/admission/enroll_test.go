package admission_test

import (
	"reflect"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/admission"
	"hb/core/node/commit"
	"hb/core/wire"
)

func TestEnrollAnswersWithTheCertificateInTheLog(t *testing.T) {
	s := newScene(t)
	want := admission.Enrolled{Certificate: []byte("n2#1"), Cluster: s.Self.Info(), Detector: "swim", ForgetAfter: day}
	for range 2 { // the first answer may be lost
		if got := s.ask(admission.Enroll{Admit: admit(2)}); !reflect.DeepEqual(got, want) {
			t.Errorf("answer %+v, want %+v", got, want)
		}
	}
	if c, _ := s.Ledger.Authority().Credential(2); string(c.GetCertificate()) != "n2#1" {
		t.Errorf("the ledger has %v", c)
	}
}

func TestARefusalIsFinalOnlyIfAQuorumHasConfirmedIt(t *testing.T) {
	s, bad := newScene(t), admit(2)
	bad.Hash = keyOf(0)
	s.wantFault(admission.Enroll{Admit: bad}, core.CodeDenied, "does not know the token")
	s.NoQuorum = true
	s.wantFault(admission.Enroll{Admit: bad}, core.CodeNoQuorum, "no quorum")
	s.wantFault(admission.Enroll{Admit: bad, SkipRead: true}, core.CodeBusy, "as far as this member knows")
	s.wantNothingCommitted()
}

func TestATokenThatThisNodeHasNotAppliedYetIsAccepted(t *testing.T) {
	s, a := newScene(t), admit(2)
	a.Token, a.Hash = []byte("other"), keyOf(8)
	id := s.Open("")
	s.part.Handle(id, admission.Enroll{Admit: a})
	s.Apply(createToken(0).Command)
	s.Settle()
	body, _ := s.Answer(id)
	if got, _ := body.(admission.Enrolled); string(got.Certificate) != "n2#1" {
		t.Errorf("answer %+v", body)
	}
}

func TestTheLeaderKeepsAnExpiredTokenOutOfTheLog(t *testing.T) {
	s := newScene(t)
	s.skip(2 * time.Hour) // the log's time has not moved, so only Screen can tell
	s.wantFault(admission.Enroll{Admit: admit(2)}, core.CodeDenied, "expired at")
	s.wantNothingCommitted()
}

func TestTheLeaderKeepsAMembersInvalidAdmitOutOfTheLog(t *testing.T) {
	s, c := newScene(t), admitCommand(2)
	c.GetAdmit().Hash = keyOf(0)
	var got *core.Fault
	s.Commit.Propose(c, func(r commit.Result) { got = r.Err() })
	s.Settle()
	if got == nil || got.Code != core.CodeDenied {
		t.Errorf("result %v, want a denial", got)
	}
	s.wantNothingCommitted()
}

func TestANodeOutsideAClusterAdmitsNoMachine(t *testing.T) {
	s := newScene(t)
	s.Self.Joined = false
	s.wantFault(admission.Enroll{Admit: admit(2)}, core.CodeBusy, "n1 is not in a cluster itself yet")
}

func TestTryEnrollChangesNothing(t *testing.T) {
	s := newScene(t)
	if got := s.ask(admission.TryEnroll{Admit: admit(2)}); got != nil {
		t.Errorf("answer %v, want nil", got)
	}
	s.skip(2 * time.Hour)
	s.wantFault(admission.TryEnroll{Admit: admit(2)}, core.CodeDenied, "expired at")
	s.wantNothingCommitted()
}

func TestEnrollGivesUpOnABrokenNotaryButTheSignerRetries(t *testing.T) {
	s := newScene(t)
	s.notary.broken = true
	s.wantFault(admission.Enroll{Admit: admit(2)}, core.CodeNoQuorum, "has no certificate yet")
	s.notary.broken = false
	s.skip(2 * time.Second)
	if c, _ := s.Ledger.Authority().Credential(2); string(c.GetCertificate()) != "n2#1" || len(s.Lines) != 1 {
		t.Errorf("credential %v, logged %q; want a certificate and one line", c, s.Lines)
	}
}

func TestReadmitSignsForAMemberWithoutChangingTheLog(t *testing.T) {
	s := newScene(t)
	s.ask(admission.Enroll{Admit: admit(2)})
	s.Committed = nil
	if got := s.ask(admission.Readmit{Admit: admit(2)}).(admission.Enrolled); string(got.Certificate) != "n2#2" {
		t.Errorf("answer %+v", got)
	}
	s.wantNothingCommitted()
}

func TestReadmitSignsNothingWithoutTheKeyAQuorumAndTheCAKey(t *testing.T) {
	s, impostor := newScene(t), &wire.Admit{Node: 1, SignKey: keyOf(7)}
	s.wantFault(admission.Readmit{Admit: impostor}, core.CodeDenied, "with this key")
	s.wantFault(admission.Readmit{Admit: impostor, SkipRead: true}, core.CodeBusy, "as far as this member knows")
	s.NoQuorum = true
	s.wantFault(admission.Readmit{Admit: admit(1)}, core.CodeNoQuorum, "no quorum")
	s.setVoters(2)
	s.wantFault(admission.Readmit{Admit: admit(1)}, core.CodeBusy, "does not hold the key")
	if s.notary.signed != 0 {
		t.Errorf("signed %d certificates", s.notary.signed)
	}
}

func TestAMemberThatIsForgottenDuringTheReadIsNotReadmitted(t *testing.T) {
	s := newScene(t)
	s.join(2)
	id := s.Open("")
	s.part.Handle(id, admission.Readmit{Admit: admit(2)})
	s.Apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: 2, Instance: 1, Force: true}}})
	s.Settle()
	body, _ := s.Answer(id)
	if f, ok := body.(*core.Fault); !ok || f.Code != core.CodeBadInput {
		t.Errorf("answer %v, want a refusal", body)
	}
}
