package keys

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/trust/seal"
	"hb/core/wire"
)

func bytesOf(n byte) []byte { return bytes.Repeat([]byte{n}, 32) }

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

// A scene is the part of member 1, in a cluster that member 7 has founded.
type scene struct {
	*parttest.Cluster
	t    *testing.T
	part *Part
}

func (*scene) StartGrant(*wire.Grant)       {}
func (*scene) FetchLog(core.NodeID, uint64) {}

// newcomer returns a member that has just joined, and has nothing of the log.
func newcomer(t *testing.T) *scene {
	s := &scene{Cluster: parttest.New(1, nil), t: t}
	s.Leader, s.Ledger = 0, ledger.New(s.Self.Cluster, "test")
	s.part = New(s.Env, s, openVault{bytesOf(2)})
	s.part.Joined(rand.New(rand.NewPCG(1, 2)))
	s.OnApplied, s.OnAdvance = s.part.Applied, s.part.Advance
	return s
}

// lend has a member send a key, and say how far the log is committed.
func (s *scene) lend(by core.NodeID, g uint32, secret []byte, commit uint64) {
	s.part.Borrow(by, &wire.KeyGiven{Generation: g, Sealed: s.wrapHere(g, secret).Sealed, Commit: commit}, commit)
	s.Settle()
}

// logged installs a ledger at an index, whose newest key is of generation g.
func (s *scene) logged(index uint64, g uint32, wrapped ...*wire.WrappedKey) {
	s.t.Helper()
	first := ledger.Found(s.Self.Cluster, "test", 0)
	first.Trust([]byte("ca"), &wire.Credential{Node: 7, Name: "n7", SignKey: bytesOf(1), WrapKey: bytesOf(9), Certificate: []byte("c"), UntilNanos: 1},
		&wire.JoinToken{Id: []byte("token"), Hash: bytesOf(9), ExpiresNanos: 1})
	body := &wire.Ledger{}
	if err := wire.UnmarshalLong(first.Encode(), body); err != nil {
		s.t.Fatal(err)
	}
	body.Applied = index
	body.Credentials = slices.Insert(body.Credentials, 0, &wire.Credential{Node: 1, Name: "n1", SignKey: bytesOf(3), WrapKey: bytesOf(2)})
	wraps := append(wrapped, &wire.WrappedKey{Node: 7, WrapKey: bytesOf(9), Sealed: []byte("x")})
	body.DatagramKeys = []*wire.DatagramKey{{Generation: g, Wraps: wraps, Index: 1}}
	var err error
	if s.Ledger, err = ledger.Decode(wire.Marshal(body)); err != nil {
		s.t.Fatal(err)
	}
	s.part.LedgerReplaced()
	s.Settle()
}

// wrapHere wraps a key for member 1.
func (s *scene) wrapHere(g uint32, secret []byte) *wire.WrappedKey {
	sealed, _ := openVault{}.Seal(bytesOf(2), s.part.keyContext(g), secret)
	return &wire.WrappedKey{Node: 1, WrapKey: bytesOf(2), Sealed: sealed}
}

func TestANewcomerBorrowsAKeyUntilTheLogHasCome(t *testing.T) {
	s := newcomer(t)
	s.lend(7, 5, bytesOf(5), 9)
	ring := s.part.ring
	if ring.Newest() != 5 || s.part.WrapFor(7) != nil {
		t.Fatalf("it has %d, and hands on %v", ring.Newest(), s.part.WrapFor(7))
	}
	s.logged(4, 3, s.wrapHere(3, bytesOf(3))) // the log as far as it has come
	if ring.Newest() != 5 {
		t.Errorf("on its way through the log it has %d", ring.Newest())
	}
	s.logged(9, 5) // not wrapped for it yet
	if ring.Newest() != 5 || s.part.WrapFor(7) != nil {
		t.Errorf("with the log it has %d", ring.Newest())
	}
	s.logged(10, 5, s.wrapHere(5, bytesOf(5)))
	if given := s.part.WrapFor(7); ring.Newest() != 5 || s.part.sure != 5 || given == nil || len(s.Lines) > 0 && strings.Contains(s.Lines[len(s.Lines)-1], "dropped") {
		t.Errorf("in the end it has %d, %d of the log, and hands on %v; %q", ring.Newest(), s.part.sure, given, s.Lines)
	}
}

func TestALentKeyThatTheLogDoesNotKnowIsDropped(t *testing.T) {
	for _, c := range []struct {
		what   string
		commit uint64
		wait   time.Duration
	}{
		{"at once, where it should be in the log", 9, 0},
		{"in the end, wherever it is said to be", 1 << 40, lentMost},
	} {
		s := newcomer(t)
		s.lend(7, 0xfffffff0, make([]byte, 32), c.commit)
		s.logged(9, 5, s.wrapHere(5, bytesOf(5)))
		s.Pass(c.wait)
		if k := s.part; k.ring.Newest() != 5 || !bytes.Equal(k.ring.Secret(), bytesOf(5)) || k.ring.Accepts(0xfffffff0) || k.sure != 5 {
			t.Errorf("%s: it has %d, %d of the log", c.what, k.ring.Newest(), k.sure)
		}
		s.lend(7, 0xfffffff0, make([]byte, 32), 1<<40)
		if now := s.part.ring.Newest(); now != 5 {
			t.Errorf("%s: once more, and it has %d", c.what, now)
		}
	}
}

func TestALentKeyYieldsToTheLogsOfTheSameGeneration(t *testing.T) {
	s := newcomer(t)
	s.logged(9, 5)
	s.lend(7, 5, make([]byte, 32), 9)
	if now := s.part.ring.Newest(); now != 5 {
		t.Fatalf("it has %d", now)
	}
	s.lend(7, 6, make([]byte, 32), 9)
	if now := s.part.ring.Newest(); now != 5 {
		t.Errorf("it took a key that is ahead of its log: %d", now)
	}
	s.logged(10, 5, s.wrapHere(5, bytesOf(5)))
	if k := s.part; !bytes.Equal(k.ring.Secret(), bytesOf(5)) || k.sure != 5 || k.lent != (lentKey{}) {
		t.Errorf("it has kept what it was given: %d of the log", k.sure)
	}
}

func TestAKeyIsTakenOnlyOfTheMemberThatWasAsked(t *testing.T) {
	s := newcomer(t)
	s.logged(9, 5)
	sealed, _ := openVault{}.Seal(bytesOf(2), s.part.keyContext(5), make([]byte, 32))
	give := func(from core.NodeID) seal.Generation {
		s.part.HandleKeyGiven(from, &wire.KeyGiven{Generation: 5, Sealed: sealed, Commit: 9})
		return s.part.ring.Newest()
	}
	s.part.asked, s.part.askee = s.Now, 7
	if g := give(8); g != 0 {
		t.Errorf("of another it took %d", g)
	}
	if g := give(7); g != 5 {
		t.Errorf("of whom it asked it took %d", g)
	}
}
