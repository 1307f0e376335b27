package keys

import (
	"strings"
	"testing"
	"time"

	"hb/core"
)

func TestTheLeaderMakesTheFirstKeyAndReplacesOneThatAForgottenMemberKnows(t *testing.T) {
	s := newScene(t, 1)
	s.Settle()
	s.wantKey(1, "the cluster begins", 1, 2, 3)
	s.forget(3)
	s.wantKey(2, "a member was forgotten", 1, 2)
}

func TestOnlyTheLeaderWrapsTheKeyForMembersThatLackIt(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(1, 2)
	s.wantKey(1, "", 1, 2)
	s.Leader = 1
	s.part.Led()
	s.Settle()
	s.wantKey(1, "", 1, 2, 3)
}

func TestAMemberWithAnInvalidPublicKeyIsSkipped(t *testing.T) {
	s := newScene(t, 1)
	s.vault.invalid = keyOf(2)
	s.Settle()
	s.wantKey(1, "the cluster begins", 1, 3)
	if wait := s.part.Next().Sub(s.Now); wait != time.Second {
		t.Errorf("the next attempt is in %v, want 1s", wait)
	}
}

func TestALeaderWithoutTheKeyWaitsTenSecondsBeforeItMakesAnother(t *testing.T) {
	s := newScene(t, 1)
	s.rotateFor(2, 3)
	s.Pass(9900 * time.Millisecond)
	s.wantKey(1, "", 2, 3)
	s.Pass(100 * time.Millisecond)
	s.wantKey(2, "nobody knew the last", 1, 2, 3)
}

// The new key would lose all secrets, although other members may have the old one.
func TestALeaderWithoutTheKeyWaitsAnewInEachTerm(t *testing.T) {
	s := newScene(t, 1)
	s.rotateFor(2, 3)
	s.Pass(time.Second)
	s.Leader = 2
	s.Pass(time.Minute)
	s.Leader = 1
	s.part.Led()
	s.Pass(9900 * time.Millisecond)
	s.wantKey(1, "", 2, 3)
}

func TestRotateAnswersWithTheNewGenerationAndLogsTheUser(t *testing.T) {
	s := newScene(t, 1)
	s.Settle()
	v := s.ask(Rotate{}).(View)
	s.wantKey(2, "asked for by hb keys rotate", 1, 2, 3)
	if k := v.Keys[0]; k.Generation != 2 || k.State != "current" || s.Committed[1].User != "alice" {
		t.Errorf("key %+v, by %q", k, s.Committed[1].User)
	}
}

func TestRotateIsRefusedWithoutALeader(t *testing.T) {
	wantFault(t, newScene(t, 0).ask(Rotate{}), core.CodeNoQuorum)
}

func TestALeaderWithoutTheKeyGivesUpSecretsOnlyIfNoVoterHasIt(t *testing.T) {
	s := withPin(t)
	s.rotateFor(3)
	s.Pass(time.Minute)
	s.wantKey(2, "", 3)
	if len(s.heirs) == 0 || s.heirs[0] != 3 {
		t.Fatalf("handed over to %v, want 3", s.heirs)
	}
	s.PathDown[3] = time.Minute
	s.Pass(keyRetry)
	s.wantKey(3, "nobody knew the last", 1, 2, 3)
	if lines := strings.Join(s.Lines, "\n"); !strings.Contains(lines, "set these secrets again: pin") {
		t.Errorf("no warning names the secret: %q", lines)
	}
}
