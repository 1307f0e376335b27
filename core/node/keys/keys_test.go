package keys

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// keyOf returns a key whose bytes are all n. Member n has it as its wrapping key.
func keyOf(n byte) []byte { return bytes.Repeat([]byte{n}, keyBytes) }

// A fakeVault is the Vault of member 1. It "seals" by prefixing the context and the
// recipient's key.
type fakeVault struct {
	drawn   byte
	invalid []byte // a wrapping key that Seal refuses
}

func fakeSeal(wrap []byte, context string, plain []byte) []byte {
	return slices.Concat([]byte(context), wrap, plain)
}

func (v *fakeVault) Seal(wrap []byte, context string, plain []byte) ([]byte, error) {
	if bytes.Equal(wrap, v.invalid) {
		return nil, errors.New("invalid key")
	}
	return fakeSeal(wrap, context, plain), nil
}

func (*fakeVault) Open(context string, sealed []byte) ([]byte, error) {
	plain, ok := bytes.CutPrefix(sealed, fakeSeal(keyOf(1), context, nil))
	if !ok {
		return nil, errors.New("not for this node")
	}
	return plain, nil
}

func (*fakeVault) Shared(wrap []byte) ([]byte, error) { return wrap, nil }

func (v *fakeVault) Secret(n int) []byte {
	v.drawn++
	return bytes.Repeat([]byte{100 + v.drawn}, n)
}

// A scene is the part of member 1, and its Host.
type scene struct {
	*parttest.Cluster
	t       *testing.T
	part    *Part
	vault   fakeVault
	started []*wire.Grant
	heirs   []core.RaftID
	fetched []uint64
}

func (s *scene) HandOver(to core.RaftID)               { s.heirs = append(s.heirs, to) }
func (s *scene) StartGrant(g *wire.Grant)              { s.started = append(s.started, g) }
func (s *scene) FetchLog(_ core.NodeID, commit uint64) { s.fetched = append(s.fetched, commit) }

// newScene returns a cluster of three admitted members that has no key yet.
func newScene(t *testing.T, leader core.NodeID) *scene {
	s := &scene{Cluster: parttest.New(3, nil), t: t}
	s.Leader = leader
	s.Ledger.Trust([]byte("ca"), &wire.Credential{Node: 1, Name: "n1", SignKey: keyOf(1), WrapKey: keyOf(1)},
		&wire.JoinToken{Id: []byte("token"), Hash: keyOf(9), ExpiresNanos: 2 * s.View.Wall()})
	s.edit(func(l *wire.Ledger) {
		for _, id := range []byte{2, 3} {
			name := parttest.Row(core.NodeID(id)).Name
			l.Credentials = append(l.Credentials, &wire.Credential{Node: uint64(id), Name: name, SignKey: keyOf(id), WrapKey: keyOf(id)})
		}
	})
	s.part = New(s.Env, s, &s.vault)
	s.part.Joined(rand.New(rand.NewPCG(1, 2)))
	s.OnApplied, s.OnAdvance = s.part.Applied, s.part.Advance
	return s
}

// edit replaces the ledger with a changed copy.
func (s *scene) edit(change func(*wire.Ledger)) {
	s.t.Helper()
	l := &wire.Ledger{}
	if err := wire.UnmarshalLong(s.Ledger.Encode(), l); err != nil {
		s.t.Fatal(err)
	}
	change(l)
	var err error
	if s.Ledger, err = ledger.Decode(wire.Marshal(l)); err != nil {
		s.t.Fatal(err)
	}
}

// apply commits a command that the ledger must accept.
func (s *scene) apply(c *wire.Command) {
	s.t.Helper()
	if v := s.Apply(c)[0].Verdict; v != nil {
		s.t.Fatalf("the ledger refused %v: %v", c, v)
	}
	s.Settle()
}

// wraps wraps the key of generation g, which is keyOf(50+g), for members.
func (s *scene) wraps(g seal.Generation, members ...byte) (list []*wire.WrappedKey) {
	for _, id := range members {
		sealed := fakeSeal(keyOf(id), s.part.wrapContext(g), keyOf(50+byte(g)))
		list = append(list, &wire.WrappedKey{Node: uint64(id), WrapKey: keyOf(id), Sealed: sealed})
	}
	return list
}

// rotateFor commits another member's rotation, which wraps the key only for members.
func (s *scene) rotateFor(members ...byte) {
	s.t.Helper()
	g := s.part.newestInLog() + 1
	s.apply(&wire.Command{Body: &wire.Command_RotateKey{RotateKey: &wire.RotateKey{Generation: uint32(g), Wraps: s.wraps(g, members...)}}})
}

// wrapForSelf commits a copy of the newest key for member 1.
func (s *scene) wrapForSelf() {
	s.t.Helper()
	g := s.part.newestInLog()
	s.apply(&wire.Command{Body: &wire.Command_WrapKey{WrapKey: &wire.WrapKey{Generation: uint32(g), Wraps: s.wraps(g, 1)}}})
}

func (s *scene) forget(id uint64) {
	s.t.Helper()
	s.apply(&wire.Command{Body: &wire.Command_Forget{Forget: &wire.Forget{Node: id, Instance: 1, Force: true}}})
}

func (s *scene) ask(q Request) any {
	id := s.Open("alice")
	s.part.Handle(id, q)
	s.Settle()
	body, _ := s.Answer(id)
	return body
}

// wantKey checks the log's newest key: its generation, its reason and who has a copy.
func (s *scene) wantKey(g uint32, why string, members ...uint64) {
	s.t.Helper()
	key := s.Ledger.Authority().DatagramKey()
	var got []uint64
	for _, w := range key.GetWraps() {
		got = append(got, w.Node)
	}
	if key.GetGeneration() != g || key.GetWhy() != why || !slices.Equal(got, members) {
		s.t.Errorf("generation %d (%q) for %v, want %d (%q) for %v", key.GetGeneration(), key.GetWhy(), got, g, why, members)
	}
}

func wantFault(t *testing.T, got any, code core.Code) {
	t.Helper()
	if f, _ := got.(*core.Fault); f == nil || f.Code != code {
		t.Errorf("got %v, want a fault with code %d", got, code)
	}
}

func TestWithoutAVaultThereAreNoKeys(t *testing.T) {
	s := &scene{Cluster: parttest.New(1, nil), t: t}
	s.part = New(s.Env, s, nil)
	s.part.Joined(nil)
	s.OnAdvance = s.part.Advance
	wantFault(t, s.ask(Get{}), core.CodeNo)
	wantFault(t, s.ask(Rotate{}), core.CodeNo)
	_, f := s.part.SealValue(&wire.SetValue{Key: "pin"})
	wantFault(t, f, core.CodeConfig)
	if _, _, err := s.part.Open(nil); !errors.Is(err, ErrNotJoined) || s.part.AwaitsLog() || s.part.Next() != core.Never {
		t.Errorf("Open: %v, AwaitsLog: %v, Next: %v", err, s.part.AwaitsLog(), s.part.Next())
	}
}

func TestAnotherMemberOpensWhatIsSealedWithTheKeyFromTheLog(t *testing.T) {
	s := newScene(t, 2)
	if _, ok := s.part.Seal(2, false, []byte("ping")); ok || !s.part.AwaitsLog() {
		t.Errorf("without a key: sealed %v, AwaitsLog %v", ok, s.part.AwaitsLog())
	}
	s.rotateFor(1, 2, 3)
	peer := seal.New(seal.Options{Cluster: wire.TagOf(s.Self.Cluster, 0), Self: 2, Instance: 1})
	peer.Learn(s.Now, 1, keyOf(51))
	data, _ := s.part.Seal(2, false, []byte("ping"))
	if h, plain, err := peer.Open(s.Now, data); err != nil || h.From != 1 || string(plain) != "ping" || s.part.AwaitsLog() {
		t.Errorf("opened %q from %v: %v; AwaitsLog %v", plain, h.From, err, s.part.AwaitsLog())
	}
}

func TestAForgottenMemberSharesNoSecret(t *testing.T) {
	s := newScene(t, 2)
	if secret, _ := s.part.sharedWith(3); !bytes.Equal(secret, keyOf(3)) {
		t.Fatalf("shared secret %x", secret)
	}
	s.forget(3)
	if _, ok := s.part.sharedWith(3); ok || len(s.part.shared) != 0 {
		t.Errorf("still shared: %v, with %d cached", ok, len(s.part.shared))
	}
}

func TestGetListsTheGenerationsAndWhoLacksTheNewest(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2)
	s.rotateFor(1, 2)
	s.rotateFor(2, 3)
	v := s.ask(Get{}).(View)
	var states []string
	for _, k := range v.Keys {
		states = append(states, k.State)
	}
	if !slices.Equal(states, []string{"unread", "accepted", "retired"}) || v.Keys[0].Members != 2 || !slices.Equal(v.Missing, []Member{{1, "n1"}}) {
		t.Errorf("view %+v", v)
	}
}
