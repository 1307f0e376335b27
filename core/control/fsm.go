package control

import (
	"cmp"
	"net/http"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/node/replicas"
	"hb/core/wire"
)

// fsmServer serves the routes of state machines.
type fsmServer struct{ node server }

func stateMachineOf(m fsm.Summary) api.StateMachine {
	return api.StateMachine{
		Name: m.Name, By: text(m.By), History: m.History, Position: m.Position, Checkpoint: m.Checkpoint,
		CommandBytes: m.CommandBytes, CheckpointBytes: m.CheckpointBytes,
	}
}

// checkNames returns an error unless all are valid names of state machines.
func checkNames(names ...string) error {
	for _, name := range names {
		if err := ledger.CheckKey(name); err != nil {
			return core.Faultf(core.CodeUsage, "a state machine is named like a value: %v", err)
		}
	}
	return nil
}

func (s fsmServer) stateMachines(r *http.Request) (any, error) {
	names := r.URL.Query()["name"]
	if err := checkNames(names...); err != nil {
		return nil, err
	}
	list, err := one[[]fsm.Summary](r.Context(), s.node, replicas.List{Names: names})
	out := api.StateMachines{Schema: "hb.state-machines/1", StateMachines: []api.StateMachine{}}
	for _, m := range list {
		out.StateMachines = append(out.StateMachines, stateMachineOf(m))
	}
	return out, err
}

func (s fsmServer) batches(r *http.Request) (any, error) {
	history, _, err1 := count(r, "history")
	after, _, err2 := count(r, "after")
	if err := cmp.Or(err1, err2, checkNames(r.PathValue("name"))); err != nil {
		return nil, err
	}
	page, err := one[fsm.Page](r.Context(), s.node, replicas.Next{Name: r.PathValue("name"), History: history, Position: after})
	out := api.Batches{
		Schema: "hb.batches/1", History: page.History, Reset: page.Reset,
		Position: page.Checkpoint.GetPosition(), Checkpoint: page.Checkpoint.GetData(), Batches: make([]api.Batch, len(page.Batches)),
	}
	for i, b := range page.Batches {
		out.Batches[i] = api.Batch{Position: b.Position, Writer: b.Writer, Number: b.Number, Data: b.Data}
	}
	return out, err
}

func (s fsmServer) addBatch(r *http.Request) (any, error) {
	var b api.NewBatch
	if err := decode(r, &b); err != nil {
		return nil, err
	}
	batch := &wire.Batch{Writer: b.Writer, Number: b.Number, Position: b.Seen, Data: b.Data}
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Batch{Batch: batch}})
}

func (s fsmServer) addCheckpoint(r *http.Request) (any, error) {
	var p api.CheckpointPart
	if err := decode(r, &p); err != nil {
		return nil, err
	}
	part := &wire.Checkpoint{Writer: p.Writer, History: p.History, Position: p.Position, Size: p.Size, Offset: p.Offset, Data: p.Data}
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Checkpoint{Checkpoint: part}})
}

func (s fsmServer) deleteStateMachine(r *http.Request) (any, error) {
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Delete{Delete: true}})
}

func (s fsmServer) changeStateMachine(r *http.Request, c *wire.ChangeStateMachine) (any, error) {
	c.Name = r.PathValue("name")
	if err := checkNames(c.Name); err != nil {
		return nil, err
	}
	caller := callerOf(r.Context())
	v, err := one[replicas.Changed](r.Context(), s.node, replicas.Change{Command: c, Admin: caller.Right >= Admin, OwnersOnly: caller.restricted()})
	out := stateMachineOf(v.Summary)
	out.CheckpointDue = v.CheckpointDue
	return out, err
}

func stateMachineInPath(s server, r *http.Request) (*resource, error) {
	list, err := one[[]fsm.Summary](r.Context(), s, replicas.List{Names: []string{r.PathValue("name")}})
	if err != nil || list[0].History == 0 {
		return nil, err
	}
	return &resource{"state machine", list[0].Name, ledger.UserOf(list[0].By)}, nil
}
