package combine

import (
	"bytes"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file draws the commands about machines: those that come and go, and those of administrators.

// maxMachines is how many machines ever join one world.
const maxMachines = 10

func keyOf(machine uint64) []byte   { return bytes.Repeat([]byte{byte(machine)}, 32) }
func tokenID(machine uint64) []byte { return bytes.Repeat([]byte{byte(machine)}, 5) }

func newRow(id uint64, name string) *wire.Row {
	return &wire.Row{Id: id, Name: name, Instance: 1, Raft: 1000 + id, Features: uint32(core.FeaturesNow)}
}

func upCommand(rows ...*wire.Row) *wire.Command {
	return &wire.Command{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: rows}}}
}

func downCommand(reason string, machines ...*wire.Agreed) *wire.Command {
	down := &wire.MemberDown{Reason: reason}
	for _, m := range machines {
		down.Ids = append(down.Ids, m.Row.Id)
		down.Instances = append(down.Instances, m.Row.Instance)
	}
	return &wire.Command{Body: &wire.Command_MemberDown{MemberDown: down}}
}

func drainCommand(c *wire.Drain) *wire.Command {
	return by("root", false, &wire.Command{Body: &wire.Command_Drain{Drain: c}})
}

func raiseCommand(level core.Features) *wire.Command {
	return &wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(level)}}}
}

func unpauseCommand() *wire.Command {
	return &wire.Command{Body: &wire.Command_Unpause{Unpause: &wire.Unpause{}}}
}

// join returns the commands by which a further member or worker joins. It may replace one that is down.
func (w *world) join() []*wire.Command {
	id := uint64(len(w.machines) + 1)
	name := fmt.Sprint("m", id)
	if id > 2 && w.Chance(25) {
		name = fmt.Sprint("m", OneOf(w.Generator, w.machines[1:]...))
	}
	w.machines = append(w.machines, id)
	token := &wire.CreateToken{Id: tokenID(id), Hash: keyOf(id), TtlNanos: int64(time.Hour), Uses: uint32(w.Rand.IntN(2))}
	if w.Chance(w.workers) {
		token.Worker = &wire.WorkerRights{Pool: OneOf(w.Generator, w.Pools...), AnyTask: w.Chance(50)}
		if w.state.Features() >= core.FeaturesResume && token.ForgetAfterNanos == 0 && w.Chance(30) {
			token.Worker.DownAfterNanos = int64(30 * time.Second)
		}
	}
	if w.Chance(30) {
		token.ForgetAfterNanos = int64(authority.LeastForgetAfter)
	}
	admit := &wire.Admit{Token: token.Id, Hash: token.Hash, Node: id, Name: name, SignKey: keyOf(id), WrapKey: keyOf(id), Replace: true}
	row := newRow(id, name)
	row.Tags = map[string]string{"role": OneOf(w.Generator, "db", "web", "web")}
	return []*wire.Command{
		{Body: &wire.Command_CreateToken{CreateToken: token}},
		{Body: &wire.Command_Admit{Admit: admit}},
		upCommand(row),
		w.offer(id, true),
	}
}

// comeUp returns the command by which a machine is up, perhaps with other tags.
func (w *world) comeUp(m *wire.Agreed, restarted bool) *wire.Command {
	row := proto.CloneOf(m.Row)
	if restarted {
		row.Instance++
	}
	if w.Chance(20) {
		row.Tags = map[string]string{"role": OneOf(w.Generator, "db", "web")}
	}
	return upCommand(row)
}

// offer returns what a machine offers: everything, or some of it.
func (w *world) offer(id uint64, everything bool) *wire.Command {
	o := &wire.Offer{Node: id, Free: everything || w.Chance(85), Reboots: everything || w.Chance(80)}
	if everything || w.Chance(70) {
		o.Has = []*wire.Amount{{Name: w.Need, Amount: 2}, {Name: wire.Memory, Amount: 4 * wire.LeastMemory}}
	}
	if everything || w.Chance(70) {
		o.Tasks = []*wire.Definition{{Name: w.Defined, Args: true}}
	}
	if !everything && w.Chance(20) { // more than a worker may offer for free
		for i := range 30 {
			o.Tasks = append(o.Tasks, &wire.Definition{Name: fmt.Sprintf("other-%034d", i)})
		}
	}
	if !everything {
		o.RunOnce = w.Chance(15)
		o.KeepNanos = OneOf(w.Generator, 0, w.duration(time.Minute))
	}
	if !everything && w.Chance(15) {
		o.Unable = []*wire.Unable{{Why: "has no user", Free: w.Chance(50), Tasks: []string{w.Defined}}}
	}
	return &wire.Command{Proposer: id, Body: &wire.Command_Offer{Offer: o}}
}

func (w *world) drawMemberChange() *wire.Command {
	m := OneOf(w.Generator, w.directory()...)
	id := m.Row.Id
	switch n := w.Rand.IntN(50); {
	case n < 2 && len(w.machines) < maxMachines:
		w.apply(w.join()...)
		return nil
	case n < 7:
		return w.offer(id, w.Chance(50))
	case n < 18:
		on := w.Chance(35)
		return drainCommand(&wire.Drain{Node: id, On: on, Evict: on && w.Chance(50), Own: directory.IsWorker(m) && w.Chance(50)})
	case n < 22 || id == founder:
		return w.comeUp(m, w.Chance(50))
	case n == 22:
		return by("root", false, downCommand(directory.Left, m))
	case n < 25:
		forget := &wire.Forget{Node: id, Instance: m.Row.Instance, Force: w.Chance(50), Lapsed: w.Chance(40)}
		return by("root", false, &wire.Command{Body: &wire.Command_Forget{Forget: forget}})
	case m.State == directory.Down && n < 29:
		return downCommand(ledger.Overdue, m)
	case m.State == directory.Down:
		return w.comeUp(m, w.Chance(50))
	case n >= 40:
		return nil
	}
	reason := OneOf(w.Generator, ledger.Crash, ledger.Crash, ledger.Unsteady, ledger.Shutdown, ledger.Restart, ledger.Unreachable)
	if other := OneOf(w.Generator, w.directory()...); other != m && other.Row.Id != founder && w.Chance(30) {
		return downCommand(reason, m, other)
	}
	return downCommand(reason, m)
}

// drawAdministration draws the commands about voters, credentials, keys, health and the feature level.
func (w *world) drawAdministration() *wire.Command {
	id := OneOf(w.Generator, w.machines...)
	generation := w.state.Authority().DatagramKey().GetGeneration()
	wraps := []*wire.WrappedKey{{Node: id, WrapKey: keyOf(id), Sealed: []byte("sealed")}}
	c := &wire.Command{}
	switch w.Rand.IntN(14) {
	case 0:
		c.Body = &wire.Command_SetVoters{SetVoters: &wire.SetVoters{Target: uint32(w.Rand.IntN(8))}}
	case 1:
		c.Body = &wire.Command_SetVote{SetVote: &wire.SetVote{Node: id, Vote: uint32(w.Rand.IntN(5))}}
	case 2:
		c.Body = &wire.Command_RevokeToken{RevokeToken: &wire.RevokeToken{Id: tokenID(id)}}
	case 3:
		c.Body = &wire.Command_Certify{Certify: &wire.Certify{Node: id, SignKey: keyOf(id), Certificate: []byte("certificate"), UntilNanos: 1}}
	case 4:
		c.Proposer, c.Body = id, &wire.Command_Recertify{Recertify: &wire.Recertify{Node: id, UntilNanos: 1}}
	case 5:
		c.Body = &wire.Command_Entrust{Entrust: &wire.Entrust{Node: id, WrapKey: keyOf(id), Sealed: []byte("sealed")}}
	case 6:
		c.Body = &wire.Command_RotateKey{RotateKey: &wire.RotateKey{Generation: generation + 1, Wraps: wraps}}
	case 7:
		c.Body = &wire.Command_WrapKey{WrapKey: &wire.WrapKey{Generation: generation, Wraps: wraps}}
	case 8:
		c.Body = &wire.Command_Deed{Deed: &wire.Deed{Subject: "m1", Text: "reloaded"}}
		if id%2 == 0 && w.state.Features() >= core.FeaturesAwaitedWorkers {
			awaited := &wire.AwaitedWorkers{Workers: []*wire.AwaitedWorker{{Node: id, LedMillis: 1000, TotalMillis: 4000}}}
			c.Body = &wire.Command_AwaitWorkers{AwaitWorkers: awaited}
		}
	case 9:
		c.Proposer, c.Body = id, &wire.Command_MoveAddress{MoveAddress: &wire.AddressMove{Id: int64(w.Rand.IntN(3)), From: "192.0.2.1", To: "192.0.2.2"}}
	case 10:
		health := &wire.Health{Links: []*wire.BrokenLink{{A: founder, B: id}}, Members: []*wire.Impaired{{Node: id, Reason: "slow"}}}
		if w.state.Features() >= core.FeaturesPinnedRuns {
			health.NoSlots = []uint64{id + 1}
		}
		c.Body = &wire.Command_SetHealth{SetHealth: OneOf(w.Generator, health, &wire.Health{})}
	case 11:
		if !w.Chance(15) || w.keepsLevel {
			return nil
		}
		c = raiseCommand(core.FeaturesNow)
	default:
		c = unpauseCommand()
	}
	return by("root", false, c)
}
