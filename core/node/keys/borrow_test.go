package keys

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/trust/seal"
	"hb/core/wire"
)

// lend has member 2 send a key, and claim that the log has it by the index commit.
func (s *scene) lend(g seal.Generation, key []byte, commit uint64) {
	s.part.Borrow(2, &wire.KeyGiven{Generation: uint32(g), Sealed: fakeSeal(keyOf(1), s.part.wrapContext(g), key)}, commit)
}

// borrowAsNewcomer calls lend while the node has nothing of the log.
func (s *scene) borrowAsNewcomer(g seal.Generation, key []byte, commit uint64) {
	full := s.Ledger
	s.Ledger = ledger.New(s.Self.Cluster, "test")
	s.lend(g, key, commit)
	s.Settle()
	s.wantRing(g, 0)
	s.Ledger = full
	s.part.LedgerReplaced()
}

// wantRing checks the newest generation in the ring, and the one that the node gives to others.
func (s *scene) wantRing(newest seal.Generation, gives uint32) {
	s.t.Helper()
	if got, given := s.part.Newest(), s.part.WrapFor(3).GetGeneration(); got != newest || given != gives {
		s.t.Errorf("the node has generation %d and gives %d, want %d and %d", got, given, newest, gives)
	}
}

func (s *scene) wantLine(suffix string) {
	s.t.Helper()
	if len(s.Lines) != 1 || !strings.HasSuffix(s.Lines[0], suffix) {
		s.t.Errorf("logged %q, want one line that ends with %q", s.Lines, suffix)
	}
}

func TestANewcomerBorrowsAKeyUntilTheLogConfirmsIt(t *testing.T) {
	s := newScene(t, 2)
	s.borrowAsNewcomer(2, keyOf(52), s.Ledger.Applied()+2)
	s.rotateFor(1, 2, 3)
	s.wantRing(2, 0)
	s.rotateFor(2, 3)
	s.wantRing(2, 0)
	s.wrapForSelf()
	s.wantRing(2, 2)
	if len(s.Lines) != 0 {
		t.Errorf("logged %q", s.Lines)
	}
}

func TestABorrowedKeyThatTheLogDoesNotReachIsDropped(t *testing.T) {
	const forged = 0xfffffff0
	for _, test := range []struct {
		name   string
		commit uint64
		wait   time.Duration
	}{
		{"at the lender's index", 1, 0},
		{"after the time limit", 1 << 40, maxBorrow},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newScene(t, 2)
			s.borrowAsNewcomer(forged, keyOf(0), test.commit)
			s.rotateFor(1, 2, 3)
			s.Pass(test.wait)
			s.wantRing(1, 1)
			s.wantLine("which n2 had sent: that key is not in the log")
			if ring := s.part.ring; ring.Accepts(forged) || !bytes.Equal(ring.Secret(), keyOf(51)) {
				t.Errorf("the ring has the key %x, and accepts the forged one: %v", ring.Secret(), ring.Accepts(forged))
			}
			s.lend(forged, keyOf(0), 1<<40)
			s.wantRing(1, 1)
		})
	}
}

func TestTheLogsKeyReplacesABorrowedOneOfTheSameGeneration(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2, 3)
	s.lend(1, keyOf(0), 1)
	s.wantRing(1, 0)
	_, f := s.part.SealValue(&wire.SetValue{Key: "pin"})
	wantFault(t, f, core.CodeBusy)
	s.wrapForSelf()
	s.wantRing(1, 1)
	s.wantLine("that key differs from the one in the log")
	if key := s.part.ring.Secret(); !bytes.Equal(key, keyOf(51)) {
		t.Errorf("the ring has the key %x", key)
	}
}

func TestANodeWithALogBorrowsOnlyItsNewestGeneration(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2, 3)
	s.rotateFor(2, 3)
	s.lend(1, keyOf(51), 1)
	s.lend(3, keyOf(53), 1<<40)
	s.wantRing(0, 0)
	s.lend(2, keyOf(52), 1)
	s.lend(3, keyOf(53), 1<<40)
	s.wantRing(2, 0)
}

func TestAKeyOfTheWrongLengthIsNotBorrowed(t *testing.T) {
	s := newScene(t, 2)
	s.rotateFor(2, 3)
	s.lend(1, []byte("short"), 1)
	s.wantRing(0, 0)
}
