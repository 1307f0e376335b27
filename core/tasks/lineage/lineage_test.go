package lineage

import (
	"math/rand/v2"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/wire"
)

// A shelf is a Reader with the records of drawn tasks.
type shelf struct {
	elements map[core.TaskID][]*wire.Task
	lists    map[string]*items.List
}

func (s shelf) Elements(id core.TaskID) ([]*wire.Task, error) { return s.elements[id], nil }

func (s shelf) Items(blob *wire.Blob) (*items.List, error) { return s.lists[string(blob.Id)], nil }

// add draws an ended list that has the given lines, and has begun only some of them.
func (s shelf) add(r *rand.Rand, lines []uint32) *wire.Task {
	id := core.TaskID{byte(len(s.lists) + 1)}
	list := &items.List{}
	for _, n := range lines {
		list.Add(items.Item{N: n})
	}
	s.lists[string(id[:])] = list
	spec := &wire.Spec{Array: uint32(len(lines)), Items: &wire.Blob{Id: id[:]}}
	t := &wire.Task{Id: id[:], Spec: spec, Status: ledger.Failed, Elements: uint32(r.IntN(len(lines) + 1))}
	for n := range t.Elements {
		e := &wire.Task{N: n + 1, Spec: spec, Status: []string{ledger.Succeeded, ledger.Failed, ledger.Cancelled}[r.IntN(3)]}
		if e.Status != ledger.Cancelled {
			e.Attempts = []*wire.Attempt{{Result: &wire.Result{}}}
		}
		s.elements[id] = append(s.elements[id], e)
	}
	return t
}

func TestTheResultOfALineIsItsNewestSuccessOrElseItsNewestAttempt(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := shelf{map[core.TaskID][]*wire.Task{}, map[string]*items.List{}}
		successes, attempts := map[uint32]*wire.Task{}, map[uint32]*wire.Task{}
		var tasks []*wire.Task
		for range 1 + r.IntN(5) {
			var lines []uint32
			for _, n := range r.Perm(6)[:1+r.IntN(6)] {
				lines = append(lines, uint32(n+1))
			}
			task := s.add(r, lines)
			tasks = append(tasks, task)
			for i, e := range s.elements[core.TaskID(task.Id)] {
				if e.Status == ledger.Succeeded {
					successes[lines[i]] = e
				}
				if len(e.Attempts) > 0 {
					attempts[lines[i]] = e
				}
			}
		}
		units, err := Units(s, tasks[0], tasks[1:])
		if err != nil || len(units) != int(tasks[0].Spec.Array) {
			t.Fatalf("seed %d: %d units: %v", seed, len(units), err)
		}
		for _, u := range units {
			want, hasSucceeded := successes[u.Item.N]
			if !hasSucceeded {
				want = attempts[u.Item.N]
			}
			if got := u.Result(); want != nil && got.Record != want || want == nil && got.hasRun() {
				t.Errorf("seed %d, line %d: the result is %v, want %v", seed, u.Item.N, got.Record, want)
			}
			if got := u.Standing().State; (got == Succeeded) != hasSucceeded {
				t.Errorf("seed %d, line %d: the state is %v; it has succeeded: %t", seed, u.Item.N, got, hasSucceeded)
			}
		}
	}
}
