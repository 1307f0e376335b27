package control

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger/locktable"
	"hb/core/node"
	"hb/core/node/locks"
	"hb/core/wire"
)

func TestOnlyItsOwnerWaitsForTheLockOfAService(t *testing.T) {
	session := func(id byte, user string, fence uint64, service *wire.LockService) *wire.LockSession {
		return &wire.LockSession{Session: bytes.Repeat([]byte{id}, len(locktable.SessionID{})), User: user, Fence: fence, Service: service}
	}
	service := &wire.LockService{}
	held := session(1, "alice", 7, service)
	bob := Caller{Right: Submit, Name: goesBy("bob"), OwnersOnly: true}
	for _, c := range []struct {
		name     string
		caller   Caller
		sessions []*wire.LockSession
		wait     bool
		refused  bool
	}{
		{"another user waits", bob, []*wire.LockSession{held}, true, true},
		{"he does not wait", bob, []*wire.LockSession{held}, false, false},
		{"he takes it between two holders", bob, []*wire.LockSession{session(1, "alice", 0, service)}, false, true},
		{"he returns to his session", bob, []*wire.LockSession{held, session(0, "bob", 0, nil)}, true, false},
		{"he runs the service, too", bob, []*wire.LockSession{held, session(2, "bob", 0, service)}, true, false},
		{"it is no service", bob, []*wire.LockSession{session(1, "alice", 7, nil)}, true, false},
		{"the owner waits", Caller{Right: Submit, Name: goesBy("alice"), OwnersOnly: true}, []*wire.LockSession{held}, true, false},
		{"an administrator waits", Caller{Right: Admin, Name: goesBy("bob"), OwnersOnly: true}, []*wire.LockSession{held}, true, false},
		{"owners_only is off", Caller{Right: Submit, Name: goesBy("bob")}, []*wire.LockSession{held}, true, false},
	} {
		s := server{backend: backend(func(node.Request) []node.Reply {
			return last(locks.ListView{Locks: []*wire.Lock{{Name: "web", Sessions: c.sessions}}})
		})}
		err := s.checkServiceOwner(context.WithValue(t.Context(), callerKey{}, c.caller), locks.Hold{Name: "web", Wait: c.wait})
		fault, _ := errors.AsType[*core.Fault](err)
		if refused := fault != nil && fault.Code == core.CodeDenied; refused != c.refused || !refused && err != nil {
			t.Errorf("%s: got %v, want a refusal: %v", c.name, err, c.refused)
		}
	}
}
