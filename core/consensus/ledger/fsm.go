package ledger

import (
	"cmp"

	"hb/core"
	"hb/core/consensus/fsm"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"
)

const deedMachineDeleted = "state machine deleted"

// StateMachines returns the state machines that programs keep in a ledger. Only Apply may
// change them.
func StateMachines(s *State) *fsm.Set { return &s.machines }

// changeStateMachine applies a command to a state machine, with the names, owners and
// reserves that values have.
func changeStateMachine(s *State, o *Outcome, c *wire.ChangeStateMachine) *wire.Verdict {
	if err := valuetable.CheckKey(c.GetName()); err != nil {
		return refuse(core.CodeBadInput, "%v", err)
	}
	owns := func(by string) bool { return UserOf(by) == o.Command.User }
	if m := s.machines.Summary(c.Name); m.History != 0 && o.Command.OwnersOnly && !owns(m.By) {
		return notOwner("state machine "+c.Name, UserOf(m.By))
	}
	x := fsm.Context{Features: s.features, Fence: o.Fence, Wall: s.wall, By: o.By, Owns: owns, Admits: s.tierOf(o.Command.Admin, false).admits}
	if f := s.machines.Apply(x, c); f != nil {
		return wire.VerdictOf(f)
	}
	if c.GetDelete() { // at any feature level
		o.Events = append(o.Events, EventOf(&wire.Act{Subject: c.Name, Text: deedMachineDeleted, By: cmp.Or(o.By, "an unknown user")}))
	}
	return nil
}
