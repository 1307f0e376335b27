package control

import (
	"net/http"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/metric"
	"hb/core/node/replicas"
	"hb/core/wire"
)

// fsmServer serves the routes of state machines.
type fsmServer struct{ node server }

func stateMachineOf(m fsm.Status) api.StateMachine {
	return api.StateMachine{
		Name: m.Name, By: text(m.By), History: m.History, Position: m.Position, Checkpoint: m.Checkpoint,
		CommandBytes: m.CommandBytes, CheckpointBytes: m.CheckpointBytes, Version: m.Version,
		CheckpointFailed: m.CheckpointFailed, ReplicaStopped: m.ReplicaStopped, Warning: m.Warning,
	}
}

func stateMachinesOf(list []fsm.Status) []api.StateMachine {
	out := make([]api.StateMachine, len(list))
	for i, m := range list {
		out[i] = stateMachineOf(m)
	}
	return out
}

func stateMachineMetrics(list []fsm.Status) []metric.Family {
	each := func(name, help string, value func(fsm.Status) float64) metric.Family {
		f := metric.Family{Name: name, Help: help, Kind: "gauge"}
		for _, m := range list {
			f.Samples = append(f.Samples, metric.Sample{Of: [2]string{"name", m.Name}, Value: value(m)})
		}
		return f
	}
	return []metric.Family{
		metric.Gauge("hb_state_machines", "State machines that programs replicate.", float64(len(list))),
		each("hb_state_machine_checkpoint_bytes", "Size of the state machine's checkpoint.", func(m fsm.Status) float64 { return float64(m.CheckpointBytes) }),
		each("hb_state_machine_command_bytes", "Size of the state machine's commands since its checkpoint.", func(m fsm.Status) float64 { return float64(m.CommandBytes) }),
		each("hb_state_machine_version", "Version that a replica of the state machine must read.", func(m fsm.Status) float64 { return float64(m.Version) }),
		each("hb_state_machine_failing", "Whether a checkpoint has failed or a replica has stopped (1) or not (0).",
			func(m fsm.Status) float64 { return metric.Truth(m.CheckpointFailed || m.ReplicaStopped) }),
	}
}

// checkNames returns an error unless all are valid names of state machines.
func checkNames(names ...string) error {
	for _, name := range names {
		if err := valuetable.CheckKey(name); err != nil {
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
	list, err := one[[]fsm.Status](r.Context(), s.node, replicas.List{Names: names})
	return api.StateMachines{Schema: "hb.state-machines/1", StateMachines: stateMachinesOf(list)}, err
}

func (s fsmServer) addBatch(r *http.Request) (any, error) {
	var b api.NewBatch
	if err := decode(r, &b); err != nil {
		return nil, err
	}
	batch := &wire.Batch{Writer: b.Writer, Number: b.Number, Position: b.Seen, Data: b.Data, Version: b.Version}
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Batch{Batch: batch}})
}

func (s fsmServer) addCheckpoint(r *http.Request) (any, error) {
	var p api.CheckpointPart
	if err := decode(r, &p); err != nil {
		return nil, err
	}
	part := &wire.Checkpoint{Writer: p.Writer, History: p.History, Position: p.Position, Size: p.Size, Offset: p.Offset, Data: p.Data, Version: p.Version, Rewrite: p.Rewrite}
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Checkpoint{Checkpoint: part}})
}

func (s fsmServer) addFailure(r *http.Request) (any, error) {
	var f api.ReplicaFailure
	if err := decode(r, &f); err != nil {
		return nil, err
	}
	failure := &wire.ReplicaFailure{Text: f.Text, Stopped: f.Stopped}
	return s.changeStateMachine(r, &wire.ChangeStateMachine{Change: &wire.ChangeStateMachine_Failure{Failure: failure}})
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
	out := stateMachineOf(v.Status)
	out.CheckpointDue = v.CheckpointDue
	return out, err
}

func stateMachineInPath(s server, r *http.Request) (*resource, error) {
	list, err := one[[]fsm.Status](r.Context(), s, replicas.List{Names: []string{r.PathValue("name")}})
	if err != nil || list[0].History == 0 {
		return nil, err
	}
	return &resource{kind: "state machine", name: list[0].Name, owner: ledger.UserOf(list[0].By)}, nil
}
