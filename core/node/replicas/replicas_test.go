package replicas_test

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/node/part/parttest"
	"hb/core/node/replicas"
	"hb/core/wire"
)

type scene struct {
	*parttest.Cluster
	part *replicas.Part
}

func newScene() scene {
	c := parttest.New(3, nil)
	return scene{c, replicas.New(c.Env)}
}

// ask returns the answer to a user's request, or nil if none comes within ten seconds.
func (s scene) ask(user string, q replicas.Request) any {
	id := s.Open(user)
	s.part.Handle(id, q)
	s.Pass(10 * time.Second)
	body, _ := s.Answer(id)
	return body
}

func batch(name string, number uint64, size int) *wire.ChangeStateMachine {
	return &wire.ChangeStateMachine{Name: name, Change: &wire.ChangeStateMachine_Batch{Batch: &wire.Batch{Writer: 1, Number: number, Data: make([]byte, size)}}}
}

func TestOnlyAQuorumResetsAReplica(t *testing.T) {
	s := newScene()
	m := s.ask("alice", replicas.Change{Command: batch("a", 1, 1)}).(replicas.Changed)
	if got := s.ask("", replicas.Next{Name: "a", History: m.History, Position: m.Position}); got != nil {
		t.Errorf("a replica that is up to date gets %+v", got)
	}
	ahead := replicas.Next{Name: "a", History: m.History, Position: m.Position + 1}
	if page, ok := s.ask("", ahead).(fsm.Page); !ok || !page.Reset {
		t.Errorf("a replica that is ahead of the cluster gets %+v", page)
	}
	s.NoQuorum = true
	for _, q := range []replicas.Request{ahead, replicas.List{}} {
		if f, ok := s.ask("", q).(*core.Fault); !ok || f.Code != core.CodeNoQuorum {
			t.Errorf("without a quorum, %T gets %v", q, f)
		}
	}
}

func TestStateMachinesHaveOwnersAndReserves(t *testing.T) {
	s := newScene()
	for n := range uint64(fsm.MaxAllCommandsBytes/fsm.MaxDataBytes + 100) {
		s.Apply(&wire.Command{User: "alice", Body: &wire.Command_ChangeStateMachine{ChangeStateMachine: batch("abcde"[n%5:][:1], n+1, fsm.MaxDataBytes)}})
	}
	for _, c := range []struct {
		user string
		q    replicas.Change
		want core.Code
	}{
		{"alice", replicas.Change{Command: batch("f", 1, fsm.MaxDataBytes)}, core.CodeBusy},
		{"bob", replicas.Change{Command: batch("f", 1, fsm.MaxDataBytes), OwnersOnly: true}, 0},
		{"carol", replicas.Change{Command: batch("f", 2, 1), OwnersOnly: true}, core.CodeDenied},
	} {
		if f, failed := s.ask(c.user, c.q).(*core.Fault); failed != (c.want != 0) || failed && f.Code != c.want {
			t.Errorf("%s gets %v, want the code %d", c.user, f, c.want)
		}
	}
	state := s.Ledger
	if decoded, err := ledger.Decode(state.Encode()); err != nil || ledger.StateMachines(decoded).Summary("a") != ledger.StateMachines(state).Summary("a") {
		t.Errorf("a full ledger is not decoded as it was: %v", err)
	}
}
