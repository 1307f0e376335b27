package ledger

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// This file has the exclusive key of hb exec. No lease can end such a command, so the task holds the key as a
// whole, from before its first turn until its last command has ended. A task whose key is taken is held, and
// chooses its machines only when it gets the key. Tasks of other kinds wait for the same key in the queue.

// takesKey reports whether a spec is that of hb exec with an exclusive key.
func takesKey(spec *wire.Spec) bool { return spec.Exec && spec.Exclusive != "" }

// holdsKey reports whether an open record is that of a task of hb exec which has its key now.
func holdsKey(t *wire.Task) bool { return t.N == 0 && takesKey(t.Spec) && !t.Held && !t.KeyReleased }

// holdKey enters a task for which holdsKey is true as the holder of its key.
func (x *index) holdKey(e *entry) {
	x.holders[e.task.Spec.Exclusive] = e
	if e.task.Status == Cancelling {
		x.order.yielding.insert(e)
	}
}

// dropKey undoes holdKey.
func (x *index) dropKey(e *entry) {
	delete(x.holders, e.task.Spec.Exclusive)
	if e.task.Status == Cancelling {
		x.order.yielding.remove(e)
	}
}

// passKeys begins the held tasks whose keys are free, the oldest first, and reports whether there were any.
// A cancelled task gives up its key once only silent machines keep it open.
func (s *State) passKeys(o *Outcome) (passed bool) {
	for _, e := range slices.Clone(s.tasks.order.yielding.entries()) {
		if len(s.silentMachines(e)) == e.out {
			t := revise(e.task)
			t.KeyReleased = true
			s.tasks.set(e, t)
			o.Also = append(o.Also, t)
		}
	}
	for _, e := range slices.Clone(s.tasks.order.keyed.entries()) {
		if s.tasks.holders[e.task.Spec.Exclusive] == nil {
			s.begin(o, e)
			passed = true
		}
	}
	return passed
}

// silentMachines returns the names of the machines that are not up, and have an open grant of a task.
func (s *State) silentMachines(parent *entry) (names []string) {
	for _, e := range s.tasks.assignedOf(parent) {
		node := core.NodeID(e.task.Target)
		if s.directory.Find(node).GetState() != directory.Up {
			names = append(names, s.directory.NameOf(node))
		}
	}
	return names
}

// WhyKeyIsTaken says which task holds an exclusive key, and for which silent machines that task waits. It returns
// "" if the key is free.
func (s *State) WhyKeyIsTaken(key string) string {
	holder, held := s.Holder(key)
	if !held {
		return ""
	}
	why := fmt.Sprintf("task %s holds %q", Name(holder), key)
	if silent := s.silentMachines(s.tasks.holders[key]); holdsKey(holder) && len(silent) > 0 {
		why += fmt.Sprintf(", and its command may still run on %s, which does not answer; to go on anyway: hb task cancel %s", hostlist.Some(silent), Name(holder))
	}
	return why
}
