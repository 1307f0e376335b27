package ledger

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/consensus/ledger/locktable"
	"hb/core/wire"
)

func acquire(name string, session byte, node uint64, wait bool) *wire.Command {
	return &wire.Command{Body: &wire.Command_AcquireLock{AcquireLock: &wire.AcquireLock{
		Name: name, Session: lockSession(session), Node: node, Wait: wait,
	}}}
}

func release(session byte) *wire.Command {
	return &wire.Command{Body: &wire.Command_ReleaseLock{ReleaseLock: &wire.ReleaseLock{Session: lockSession(session), Lost: true}}}
}

func lockSession(n byte) []byte {
	id := locktable.SessionID{15: n}
	return id[:]
}

// wantHolders tells which sessions are in a lock, in order: "2:+ 3:-" says
// that session 2 has it and session 3 waits.
func (b *book) wantHolders(name, want string) {
	b.Helper()
	var parts []string
	for _, l := range b.locks.All() {
		if l.Name != name {
			continue
		}
		for _, x := range l.Sessions {
			sign := "-"
			if x.Fence != 0 {
				sign = "+"
			}
			parts = append(parts, fmt.Sprintf("%d:%s", x.Session[15], sign))
		}
	}
	if got := strings.Join(parts, " "); got != want {
		b.Fatalf("lock %s has %q, not %q", name, got, want)
	}
}

func TestClientsOfAMemberThatIsDownWaitNoMore(t *testing.T) {
	b := newBook(t)
	b.up(3)
	b.yes(acquire("db", 1, 1, true))
	b.yes(acquire("db", 2, 2, true))
	b.yes(acquire("db", 3, 3, true))
	b.yes(down(Restart, 2, 1))
	b.wantHolders("db", "1:+ 2:- 3:-")
	b.yes(down(Crash, 1, 1))
	b.wantHolders("db", "1:+ 2:- 3:-")
	b.yes(up(row(2, 2)))
	b.yes(down(Crash, 2, 2))
	b.wantHolders("db", "1:+ 3:-")
	b.yes(down(Crash, 3, 1))
	b.yes(forget(3, 1, false))
	b.wantHolders("db", "1:+")
}
