package node

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net/netip"
	"strings"
	"testing"
	"time"

	"fmt"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// openVault seals with nothing but the context and whose key it is.
type openVault struct{ wrap []byte }

func (v openVault) Seal(wrap []byte, context string, plain []byte) ([]byte, error) {
	return append([]byte(context+string(wrap)), plain...), nil
}

func (v openVault) Open(context string, sealed []byte) ([]byte, error) {
	plain, ok := bytes.CutPrefix(sealed, []byte(context+string(v.wrap)))
	if !ok {
		return nil, errors.New("not for this node")
	}
	return plain, nil
}

func (v openVault) Shared(wrap []byte) ([]byte, error) { return bytesOf(1), nil }

func (v openVault) Secret(n int) []byte { return bytes.Repeat([]byte{0x5e}, n) }

// newcomer is a node that was just let in by member 7, and has nothing of the log.
func newcomer(t *testing.T) *solo {
	t.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	id, _ := FoundBy(Mint(42, r), "test", 0, r, func(*ledger.State) {})
	s := &solo{t: t, now: core.Instant(time.Hour), replies: map[uint64][]Reply{}}
	s.n = New(Options{
		Name: "n2", Version: "v", Addr: netip.MustParseAddrPort("10.0.0.2:7117"), Slots: 2, Rand: r, Vault: openVault{bytesOf(2)},
	}, Restored{Identity: id, Instance: 1})
	s.tell(Clock{Offset: 1_000_000 * time.Hour})
	return s
}

// lend has a member welcome the node with a key, of so far in the log.
func (s *solo) lend(by core.NodeID, g uint32, secret []byte, commit uint64) {
	s.t.Helper()
	sealed := s.wrapHere(g, secret).Sealed
	cluster := s.n.self.Cluster
	s.frame(&wire.Envelope{From: uint64(by), Instance: 1, Cluster: cluster[:], Body: &wire.Envelope_Welcome{Welcome: &wire.Welcome{
		Cluster: cluster[:], ClusterName: "test", Commit: commit, Key: &wire.KeyGiven{Generation: g, Sealed: sealed, Commit: commit},
	}}})
}

// logged brings the log, up to an index, whose newest key is of a generation.
func (s *solo) logged(index uint64, g uint32, wrapped ...*wire.WrappedKey) {
	s.t.Helper()
	_, snap := FoundBy(Mint(7, rand.New(rand.NewPCG(3, 4))), "test", 0, rand.New(rand.NewPCG(5, 6)), func(st *ledger.State) {
		st.Trust([]byte("ca"), &wire.Credential{Node: 7, Name: "n1", SignKey: bytesOf(1), WrapKey: bytesOf(9), Certificate: []byte("c"), UntilNanos: 1}, &wire.JoinToken{Id: []byte("token"), Hash: bytesOf(9), ExpiresNanos: 1})
	})
	body := &wire.Ledger{}
	if err := wire.UnmarshalLong(snap.Data, body); err != nil {
		s.t.Fatal(err)
	}
	cluster := s.n.self.Cluster
	body.Cluster, body.Applied = cluster[:], index
	body.Credentials = append(body.Credentials, &wire.Credential{Node: 42, Name: "n2", SignKey: bytesOf(3), WrapKey: bytesOf(2)})
	wraps := append([]*wire.WrappedKey{{Node: 7, WrapKey: bytesOf(9), Sealed: []byte("x")}}, wrapped...)
	body.DatagramKeys = []*wire.DatagramKey{{Generation: g, Wraps: wraps, Index: 1}}
	state, err := ledger.Decode(wire.Marshal(body))
	if err != nil {
		s.t.Fatal(err)
	}
	s.n.ledger = state
	s.n.keys.LedgerReplaced()
	s.tell(Tick{})
}

func (s *solo) wrapHere(g uint32, secret []byte) *wire.WrappedKey {
	sealed, _ := openVault{}.Seal(bytesOf(2), fmt.Sprintf("datagrams of %s, generation %d", s.n.self.Cluster, g), secret)
	return &wire.WrappedKey{Node: 42, WrapKey: bytesOf(2), Sealed: sealed}
}

func TestANewcomerTakesTheKeyFromItsWelcome(t *testing.T) {
	s := newcomer(t)
	if s.lend(7, 5, bytesOf(5), 9); s.n.Part().Key != 5 {
		t.Errorf("its newest key is of generation %d, want 5", s.n.Part().Key)
	}
}

// Of many that start at once, each would else let in the next, with neither key nor log.
func TestWhoHasNotReadTheLogLetsNobodyIn(t *testing.T) {
	s := newcomer(t)
	s.frame(&wire.Envelope{From: 43, Instance: 1, ReplyTo: "10.0.0.3:7117", Body: &wire.Envelope_Join{Join: &wire.Join{
		Name: "n3", Features: uint32(core.FeaturesNow),
	}}})
	r := sent[*wire.Envelope_Refusal](s)
	if len(r) != 1 || r[0].GetRefusal().Final || !strings.Contains(r[0].GetRefusal().Reason, "only just joined") {
		t.Fatalf("a newcomer answers %v", r)
	}
	s.logged(9, 1, s.wrapHere(1, bytesOf(5)))
	if s.n.keys.AwaitsLog() {
		t.Fatal("it has the log, and says that it has not")
	}
}
