package admission_test

import (
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/membership/member"
	"hb/core/node/admission"
	"hb/core/node/part/parttest"
	"hb/core/wire"
)

// join admits a machine, and makes it a living member.
func (s *scene) join(id byte) {
	row := parttest.Row(core.NodeID(id))
	s.Table.Merge(s.Now, member.Evidence{Row: row})
	up := &wire.MemberUp{Rows: []*wire.Row{member.ToWire(s.Now, row)}}
	s.Apply(admitCommand(id), &wire.Command{Body: &wire.Command_MemberUp{MemberUp: up}})
	s.Settle()
}

func TestTheLogHasTheCAKeyOnlyForVoters(t *testing.T) {
	s := newScene(t)
	s.join(2)
	for _, step := range []struct {
		voters []core.RaftID
		want   string
	}{{[]core.RaftID{1}, ""}, {[]core.RaftID{1, 2}, "CA key for 2"}, {[]core.RaftID{1}, ""}} {
		s.setVoters(step.voters...)
		if c, _ := s.Ledger.Authority().Credential(2); string(c.Authority) != step.want {
			t.Errorf("with the voters %v, member 2 has %q, want %q", step.voters, c.Authority, step.want)
		}
	}
}

func TestTheNotaryClosesTheCAKeyWhenTheNodeStopsVoting(t *testing.T) {
	s := newScene(t)
	s.Leader = 2 // the log keeps its copy, so only the vote counts
	before := s.notary.open
	s.setVoters(2)
	if !before || s.notary.open {
		t.Errorf("open as a voter: %v, afterwards: %v", before, s.notary.open)
	}
}

func TestAFollowerSignsOnlyWhileTheLeaderLacksTheCAKey(t *testing.T) {
	for _, test := range []struct {
		voters []core.RaftID
		want   int
	}{{[]core.RaftID{1}, 1}, {[]core.RaftID{1, 2}, 0}} {
		s := newScene(t)
		s.join(2)
		s.setVoters(test.voters...)
		s.Leader = 2
		s.join(3)
		if got := s.proposals(); len(got) != test.want || len(got) > 0 && got[0].GetCertify().GetNode() != 3 {
			t.Errorf("with the holders %v, the follower proposed %v; want %d certificates", test.voters, got, test.want)
		}
	}
}

func TestACertificateIsRenewedOnceBeforeItExpires(t *testing.T) {
	s := newScene(t)
	s.skip(59 * day)
	s.wantSaved()
	s.skip(day)
	s.wantSaved("n1#1")
	if left := time.Duration(s.part.CertifiedUntil() - s.View.Wall()); left != lifetime {
		t.Errorf("the certificate is valid for %v, want %v", left, lifetime)
	}
	s.skip(59 * day)
	s.wantSaved("n1#1")
}

func TestARenewalIsAskedForOnceAMinute(t *testing.T) {
	s := newScene(t)
	s.Leader = 2
	s.skip(60 * day)
	for range 150 {
		s.part.VotersChanged() // any reason for a check
		s.skip(time.Second)
	}
	if got := s.proposals(); len(got) != 3 || got[0].GetRecertify().GetNode() != 1 {
		t.Errorf("proposed %v, want three renewals", got)
	}
}

func TestAVoterReplacesItsExpiredCertificateWithoutALeader(t *testing.T) {
	s := newScene(t)
	s.Leader = 0
	s.skip(lifetime)
	s.wantSaved("n1#1")
	if why, _ := s.part.Expired(); why != "" {
		t.Error(why)
	}
}

func TestAnotherMemberLogsItsExpiryOnceAndRenewsWhenItIsReadmitted(t *testing.T) {
	s := newScene(t)
	s.Leader = 2
	s.setVoters(2)
	s.skip(lifetime)
	s.skip(time.Hour)
	if why, _ := s.part.Expired(); why == "" || len(s.Lines) != 1 || !strings.HasPrefix(s.Lines[0], why) {
		t.Errorf("Expired: %q, logged %q", why, s.Lines)
	}
	before := len(s.proposals())
	s.ask(admission.Certified{Until: s.View.Wall() + int64(lifetime)})
	if why, _ := s.part.Expired(); why != "" || len(s.proposals()) != before+1 {
		t.Errorf("Expired: %q, after %d more proposals; want one", why, len(s.proposals())-before)
	}
}
