package keys

import (
	"bytes"
	"slices"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

func setValue(c *wire.SetValue) *wire.Command {
	return &wire.Command{Body: &wire.Command_SetValue{SetValue: c}}
}

func (s *scene) sealPin(pin string) *wire.SetValue {
	s.t.Helper()
	c, f := s.part.SealValue(&wire.SetValue{Key: "pin", Value: []byte(pin)})
	if f != nil {
		s.t.Fatal(f)
	}
	return c
}

func (s *scene) wantPin(want string) {
	s.t.Helper()
	if got, f := s.part.Secret("pin"); string(got) != want {
		s.t.Errorf("the secret is %q (%v), want %q", got, f, want)
	}
}

// withPin returns a leader whose cluster has the secret pin=1234.
func withPin(t *testing.T) *scene {
	s := newScene(t, 1)
	s.Settle()
	s.apply(setValue(s.sealPin("1234")))
	return s
}

func TestASecretIsEncryptedInTheLedgerAndSurvivesRotations(t *testing.T) {
	s := withPin(t)
	for range 4 {
		s.ask(Rotate{})
	}
	s.wantKey(5, "asked for by hb keys rotate", 1, 2, 3)
	s.wantPin("1234")
	if bytes.Contains(s.Ledger.Encode(), []byte("1234")) {
		t.Error("the ledger contains the secret")
	}
}

func TestASecretThatARotationOvertakesStaysReadable(t *testing.T) {
	s := newScene(t, 1)
	s.Settle()
	c := s.sealPin("1234")
	s.ask(Rotate{})
	s.apply(setValue(c))
	s.wantPin("1234")
}

func TestAnUnchangedSecretKeepsItsCiphertext(t *testing.T) {
	s := withPin(t)
	s.ask(Rotate{})
	old, _ := s.Ledger.Values().Get("pin")
	if same := s.sealPin("1234"); same.Generation != 1 || !bytes.Equal(same.Value, old.Value) {
		t.Errorf("the same content gives %v, want that of %v", same, old)
	}
	if other := s.sealPin("5678"); other.Generation != 2 {
		t.Errorf("another content is sealed with generation %d, want 2", other.Generation)
	}
}

func TestSealValueRefusesWhatATaskCouldNotGet(t *testing.T) {
	s := withPin(t)
	for _, c := range []*wire.SetValue{{Key: "a/b"}, {Key: "big", Value: make([]byte, valuetable.MaxValueBytes+1)}} {
		_, f := s.part.SealValue(c)
		wantFault(t, f, core.CodeBadInput)
	}
}

func TestSecretSaysWhyItHasNoContent(t *testing.T) {
	s := withPin(t)
	want := func(key string, code core.Code) {
		t.Helper()
		_, f := s.part.Secret(key)
		wantFault(t, f, code)
	}
	s.apply(setValue(&wire.SetValue{Key: "plain"}))
	want("unset", core.CodeUnheard)
	want("plain", core.CodeBadInput)
	s.rotateFor(2, 3) // keeps no earlier keys
	want("pin", core.CodeBusy)
	s.wrapForSelf()
	want("pin", core.CodeTaskLost)
}

func TestANodeWithoutTheNewestKeyDoesNotRotateSecretsAway(t *testing.T) {
	s := withPin(t)
	s.rotateFor(2, 3)
	wantFault(t, s.ask(Rotate{}), core.CodeBusy)
	s.forget(3)
	if g := s.part.newestInLog(); g != 2 {
		t.Errorf("the log has generation %d, want 2", g)
	}
	s.wrapForSelf()
	s.wantKey(3, "a member was forgotten", 1, 2)
}

func TestOnlyAGrantThatNeedsSecretsWaitsForTheLog(t *testing.T) {
	s := newScene(t, 2)
	s.Self.Offer = &wire.Offer{Tasks: []*wire.Definition{{Name: "build"}, {Name: "deploy", Secrets: []string{"pin"}}}}
	next := s.Ledger.Applied() + 1
	grant := func(name string, index uint64) *wire.Grant {
		return &wire.Grant{Fence: uint64(core.NewFence(index, 0)), Spec: &wire.Spec{Name: name}}
	}
	if s.part.HoldGrant(grant("build", next)) || s.part.HoldGrant(grant("deploy", next-1)) {
		t.Error("a grant is held that needs no secrets, or is applied")
	}
	g := grant("deploy", next)
	held := s.part.HoldGrant(g)
	s.Settle()
	if !held || len(s.started) != 0 || !slices.Equal(s.fetched, []uint64{next}) {
		t.Fatalf("held %v, started %v, fetched the log to %v", held, s.started, s.fetched)
	}
	s.apply(setValue(&wire.SetValue{Key: "plain"}))
	if !slices.Equal(s.started, []*wire.Grant{g}) {
		t.Errorf("started %v, want %v", s.started, g)
	}
}
