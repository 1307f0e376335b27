package rolling

import (
	"bytes"
	"math"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestRunOfAPoolHoldsUpOnlyThatPool(t *testing.T) {
	for _, cancelled := range []bool{false, true} {
		c := newCrew(t, 1, 1)
		c.pass(time.Minute)
		key := bytes.Repeat([]byte{1}, 32)
		c.state.Trust([]byte("ca"), &wire.Credential{Node: 1, Name: "n1", SignKey: key, WrapKey: key},
			&wire.JoinToken{Id: []byte("token"), Hash: key, ExpiresNanos: math.MaxInt64, Worker: &wire.WorkerRights{Pool: "spot"}})
		c.apply(&wire.Command{Body: &wire.Command_Admit{Admit: &wire.Admit{Token: []byte("token"), Hash: key, Node: 9, Name: "w", SignKey: key, WrapKey: key}}})
		c.apply(&wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 9, Name: "w", Instance: 1}}}}})
		c.apply(&wire.Command{Body: &wire.Command_Offer{Offer: &wire.Offer{Node: 9, Free: true}}})
		start := func(id core.TaskID, pool string) {
			spec := &wire.Spec{Argv: []string{"restart"}, All: true, Once: true, Parallel: 1, Pool: pool, Turns: &wire.Turns{}}
			if o := c.apply(&wire.Command{Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}}); o.Verdict != nil {
				t.Fatal(o.Verdict)
			}
		}
		stuck, behind, members := core.TaskID{2}, core.TaskID{3}, core.TaskID{4}
		start(stuck, "spot")
		step := ledger.ElementID(stuck, 1)
		if o := c.apply(&wire.Command{Body: &wire.Command_Assign{Assign: &wire.Assign{Task: step[:], Attempt: 1, Node: 9, Instance: 1}}}); o.Verdict != nil {
			t.Fatal(o.Verdict)
		}
		start(behind, "spot")
		if cancelled { // and the worker ignores that
			c.apply(&wire.Command{Body: &wire.Command_Cancel{Cancel: &wire.Cancel{Task: stuck[:]}}})
		}
		start(members, "")
		c.pass(5 * time.Second)
		for id, want := range map[core.TaskID]bool{behind: false, members: true} {
			if got := c.state.Turns(id)[0].Given; got != want {
				t.Errorf("cancelled %t: run %d has given a turn: %t, want %t (%s)", cancelled, id[0], got, want, c.machine.Waits(id))
			}
		}
	}
}
