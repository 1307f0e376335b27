package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/replicas"
	"hb/core/sim/simtest"
	"hb/core/wire"
)

// A replica keeps the list of all commands. It sends each request to a random node, and a batch
// again until it is acknowledged.
type replica struct {
	w                 *World
	writer, number    uint64
	history, position uint64
	state             string
}

func (r *replica) ask(q node.Request, then func(answer any)) {
	r.w.after(50*time.Millisecond, func() {
		luck := r.w.chance(fmt.Sprint("replica ", r.writer, r.w.now))
		c := r.w.ask(r.w.hosts[luck.IntN(len(r.w.hosts))], q, func(c *Call) { then(c.Answer()) })
		r.w.after(time.Second, func() { r.w.leave(c) })
	})
}

func (r *replica) write(until time.Duration) {
	b := &wire.Batch{Writer: r.writer, Number: r.number + 1, Data: fmt.Appendf(nil, "%d.%d ", r.writer, r.number+1)}
	r.ask(replicas.Change{Command: &wire.ChangeStateMachine{Name: "a", Change: &wire.ChangeStateMachine_Batch{Batch: b}}}, func(answer any) {
		_, stored := answer.(replicas.Changed)
		if stored {
			r.number++
		}
		if !stored || r.w.now < until {
			r.write(until)
		}
		if stored && r.number%10 == 0 {
			r.checkpoint(0, []byte(r.state), r.history, r.position)
		}
	})
}

func (r *replica) checkpoint(offset int, state []byte, history, position uint64) {
	end := min(offset+1+len(state)/2, len(state))
	part := &wire.Checkpoint{Writer: r.writer, History: history, Position: position, Size: uint64(len(state)), Offset: uint64(offset), Data: state[offset:end]}
	r.ask(replicas.Change{Command: &wire.ChangeStateMachine{Name: "a", Change: &wire.ChangeStateMachine_Checkpoint{Checkpoint: part}}}, func(answer any) {
		if _, stored := answer.(replicas.Changed); stored && end < len(state) {
			r.checkpoint(end, state, history, position)
		}
	})
}

func (r *replica) follow() {
	r.ask(replicas.Next{Name: "a", History: r.history, Position: r.position}, func(answer any) {
		page, _ := answer.(fsm.Page)
		before := r.state
		if page.Reset {
			r.history, r.position, r.state = page.History, page.Checkpoint.GetPosition(), string(slices.Concat(page.Data...))
		}
		for _, b := range page.Batches {
			r.position, r.state = b.Position, r.state+string(b.Data)
		}
		if !strings.HasPrefix(r.state, before) {
			r.w.fail("no replica goes back", "%q follows %q", r.state, before)
		}
		r.follow()
	})
}

func TestReplicasApplyEachCommandOnceThroughFaults(t *testing.T) {
	simtest.Each(t, simtest.Counts{Short: 1, Full: 30}, runReplicas)
}

func runReplicas(t *testing.T, seed uint64) {
	const faulty = 30 * time.Second
	faults := AllFaults()
	faults.RollBack, faults.Disaster = 0, 0 // these may lose what was acknowledged
	w := New(Options{Seed: seed, Time: 2 * faulty, Quiet: faulty, Faults: faults, Clients: 1})
	t.Cleanup(w.Close)
	all := []*replica{{w: w, writer: 1}, {w: w, writer: 2}, {w: w, writer: 3}}
	for _, r := range all {
		r.follow()
		r.write(faulty)
	}
	var states []string
	var last fsm.Summary
	w.after(2*faulty-time.Second, func() {
		last = ledger.StateMachines(w.referee.ledger).Summary("a")
		for _, r := range all {
			states = append(states, r.state)
		}
	})
	if _, err := w.run(); err != nil {
		t.Fatal(err)
	}
	for i, r := range all {
		var want []string
		for n := range r.number {
			want = append(want, fmt.Sprintf("%d.%d", r.writer, n+1))
		}
		got := slices.DeleteFunc(strings.Fields(states[0]), func(c string) bool { return !strings.HasPrefix(c, fmt.Sprint(r.writer, ".")) })
		if len(want) == 0 || !slices.Equal(got, want) || states[i] != states[0] {
			t.Errorf("replica %d has had %d commands acknowledged, and has %s", r.writer, r.number, states[i])
		}
	}
	if last.Checkpoint == 0 {
		t.Error("no checkpoint was stored")
	}
}
