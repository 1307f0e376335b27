// Package linear judges histories: is there an order of everything that clients
// saw, one thing after the other, that explains all answers and contradicts no
// clock? (Herlihy and Wing, Linearizability, 1990.) The search is porcupine's; the
// model is what hb promises:
//
//   - a task is submitted before it is seen, and a reading shows no less than any
//     reading before it: attempts only grow, and a final status is final;
//   - a --key names one task: whoever submits with it later gets the first one;
//   - what is appended to the log comes after all that was appended before;
//   - the term of a confirmed leader never goes back;
//   - a shared value is what was set last, and is set under a condition only if that holds;
//   - a lock has one holder at a time, and each a higher fence than the one before.
//
// Each task, key, value and lock, the log and the leader is an object of its own: a history
// is linearizable if those of its objects are (locality, theorem 1 there), which
// keeps the search short.
//
// Histories come from the simulator (scripts/soak seeds judges every seed) and from
// real processes (scripts/cluster).
package linear

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// Action is what an operation does to its object.
type Action int

// The actions.
const (
	Submit Action = iota // a task; or a task under a key, answered by the task that has it
	Read                 // a task's progress
	Append               // to the log, answered by the index
	Lead                 // a reading of the leader's term
	Set                  // a shared value; or unset it
	Get                  // what it is
	Lock                 // have a lock, answered by the fence
	Unlock               // let it go, or have it no more
)

// Forever is the Return of an operation that was never answered: it may take
// effect at any time after its Call, or not at all.
const Forever = time.Duration(1<<63 - 1)

// Operation is one thing that somebody did to one object, and what he was told.
type Operation struct {
	Object string
	Do     Action
	// Call and Return are when it began and when its answer was there, on one
	// clock for all operations of a history.
	Call, Return time.Duration
	// Task is what a Submit wished to be there; under a key (Keyed), Got is the
	// task that has it.
	Task, Got string
	Keyed     bool
	// Progress is what a Read showed; Number the index or term that was told.
	Progress Progress
	Number   uint64
	// Value is what a Set wished or a Get saw; empty: that it is not set. If is the value
	// that a Set wanted to find, nil whichever; Refused says that it was told that there is
	// another, or none to unset. No two set the same.
	Value   string
	If      *string
	Refused bool
	// Holder is who has a lock, or lets it go.
	Holder string
}

// Progress is how far a task has come.
type Progress struct {
	Known    bool // false: never heard of
	Attempts int
	Final    string // its final status, empty while there is none
}

// state is that of any object; each uses its part.
type state struct {
	progress Progress
	owner    string // of a key
	number   uint64 // last index, highest term, or highest fence
	value    string // empty: not set
	holder   string // of a lock; empty: nobody
}

// step says whether an object in a state may answer so, and its next state.
func (s state) step(o Operation) (bool, state) {
	switch o.Do {
	case Submit:
		return s.submit(o)
	case Read:
		p := o.Progress
		if !p.Known || !s.progress.Known {
			return p.Known == s.progress.Known, s
		}
		ok := p.Attempts >= s.progress.Attempts && (s.progress.Final == "" || p.Final == s.progress.Final)
		s.progress = p
		return ok, s
	case Append:
		ok := o.Number > s.number
		s.number = o.Number
		return ok, s
	case Lead:
		ok := o.Number >= s.number
		s.number = o.Number
		return ok, s
	case Set:
		fits := (o.If == nil || *o.If == s.value) && (o.Value != "" || s.value != "")
		if fits {
			s.value = o.Value
		}
		return fits != o.Refused || o.Return == Forever, s
	case Get:
		return o.Value == s.value, s
	case Lock:
		ok := s.holder == "" && o.Number > s.number
		s.holder, s.number = o.Holder, o.Number
		return ok, s
	case Unlock:
		if s.holder == o.Holder {
			s.holder = ""
		}
		return true, s
	}
	panic(fmt.Sprintf("linear: unknown action %d", o.Do))
}

// submit is a new task; or under a key, perhaps one that is there.
func (s state) submit(o Operation) (bool, state) {
	switch {
	case !o.Keyed:
		s.progress.Known = true
		return true, s
	case s.owner == "" && (o.Got == o.Task || o.Return == Forever):
		s.owner = o.Task
		return true, s
	}
	return s.owner == o.Got || o.Return == Forever, s
}

// patience is how long one object may be searched; a search that takes longer is
// a failure, too, since it has shown nothing.
const patience = time.Minute

// Check is nil when the history is linearizable; else it names an object whose
// answers no order explains, and gives them.
func Check(history []Operation) error {
	objects := map[string][]porcupine.Operation{}
	for _, o := range history {
		objects[o.Object] = append(objects[o.Object], porcupine.Operation{Input: o, Call: int64(o.Call), Return: int64(o.Return)})
	}
	names := make([]string, 0, len(objects))
	for name := range objects {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		// Each unanswered write doubles the search. If the history is linearizable without those
		// that nobody saw, it is with them: they take effect last.
		if seen := withoutUnseenSets(objects[name]); len(seen) < len(objects[name]) && porcupine.CheckOperationsTimeout(model(), seen, patience) == porcupine.Ok {
			continue
		}
		switch porcupine.CheckOperationsTimeout(model(), objects[name], patience) {
		case porcupine.Illegal:
			return fmt.Errorf("no order explains what was seen of %s:\n%s", name, describe(objects[name]))
		case porcupine.Unknown:
			return fmt.Errorf("%s: %d operations were not judged within %s:\n%s", name, len(objects[name]), patience, describe(objects[name]))
		}
	}
	return nil
}

// withoutUnseenSets drops the unanswered writes of values that no other operation has seen.
func withoutUnseenSets(list []porcupine.Operation) []porcupine.Operation {
	seen := map[string]bool{"": true} // an unset cannot be told from another
	for _, p := range list {
		if o := p.Input.(Operation); o.Do == Get {
			seen[o.Value] = true
		} else if o.If != nil {
			seen[*o.If] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(p porcupine.Operation) bool {
		o := p.Input.(Operation)
		return o.Do == Set && o.Return == Forever && !seen[o.Value]
	})
}

func model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return state{} },
		Step: func(s, input, _ any) (bool, any) { return s.(state).step(input.(Operation)) },
	}
}

// describe lists the operations on one object, as they began.
func describe(list []porcupine.Operation) string {
	slices.SortStableFunc(list, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var b strings.Builder
	for _, p := range list {
		o := p.Input.(Operation)
		end := o.Return.String()
		if o.Return == Forever {
			end = "never answered"
		}
		fmt.Fprintf(&b, "  %s … %s: ", o.Call, end)
		switch o.Do {
		case Submit:
			fmt.Fprintf(&b, "submitted %s → %s\n", o.Task, o.Got)
		case Read:
			fmt.Fprintf(&b, "seen: %+v\n", o.Progress)
		case Set:
			fmt.Fprintf(&b, "set to %q", o.Value)
			if o.If != nil {
				fmt.Fprintf(&b, " if it is %q", *o.If)
			}
			if o.Refused {
				b.WriteString(": refused")
			}
			b.WriteString("\n")
		case Get:
			fmt.Fprintf(&b, "is %q\n", o.Value)
		case Lock:
			fmt.Fprintf(&b, "%s has it, fence %d\n", o.Holder, o.Number)
		case Unlock:
			fmt.Fprintf(&b, "%s has it no more\n", o.Holder)
		default:
			fmt.Fprintf(&b, "told %d\n", o.Number)
		}
	}
	return b.String()
}
