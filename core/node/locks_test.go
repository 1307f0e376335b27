package node

import (
	"fmt"
	"testing"

	"hb/core/consensus/ledger/locktable"
	"hb/core/node/locks"
	"hb/core/wire"
)

func TestLocksCanBeAskedForFromAClustersFirstMoment(t *testing.T) {
	s := begin(t, true)
	asks := uint64(0)
	s.until("leads and has its own features", func() bool {
		asks++
		s.tell(Asked{ID: asks, Body: locks.Hold{Session: locktable.SessionID{byte(asks), byte(asks >> 8)}, Name: fmt.Sprint("l", asks), Wait: true}})
		return s.n.leading && s.n.ledger.Features() == s.n.self.Features
	})
	s.until("gives every lock", func() bool {
		for id := range asks {
			got := s.replies[id+1]
			if len(got) == 0 {
				return false
			}
			switch last := got[len(got)-1].Body.(type) {
			case locks.View:
				if !last.Held {
					return false
				}
			default:
				t.Fatalf("lock %d of %d: %v", id+1, asks, last)
			}
		}
		return true
	})
}

// A wish to end a session that nobody has answered is not sent once more when the client has
// come back: behind the new wish to have the lock it would give it to another.
func TestAClientThatComesBackKeepsItsLock(t *testing.T) {
	s := newcomer(t) // knows no leader, so that nothing is answered
	hold := locks.Hold{Session: locktable.SessionID{1}, Name: "deploy", Wait: true}
	wishes := func() (ends int) {
		s.n.commit.Withdraw(func(c *wire.Command) bool { // only to see the open proposals
			if c.GetReleaseLock() != nil {
				ends++
			}
			return false
		}, nil)
		return ends
	}
	s.tell(Asked{ID: 1, Body: hold})
	s.tell(Gone{ID: 1})
	if wishes() != 1 {
		t.Fatalf("%d wishes to end the session of a client that went", wishes())
	}
	s.tell(Asked{ID: 2, Body: hold})
	if wishes() != 0 {
		t.Errorf("%d wishes to end the session of a client that is back", wishes())
	}
}
