package ledger

import (
	"fmt"
	"maps"
	"slices"

	"hb/core"
)

// checkNeeds checks what open grants have of their members: the index adds it up, no piece
// is given twice, and of no at-most key there are more than any of its tasks allows. That a
// member has as much can be said only of the moment of the grant: it may have less by now.
func (s *State) checkNeeds() error {
	type piece struct {
		node core.NodeID
		name string
		n    uint32
	}
	given := map[piece]core.TaskID{}
	x := newIndex()
	for _, t := range s.OpenGrants() {
		x.take(t, true)
		a := OpenAttempt(t)
		for _, has := range a.Has {
			for _, n := range has.Pieces {
				p := piece{core.NodeID(a.Node), has.Name, n}
				if other, twice := given[p]; twice {
					return fmt.Errorf("%s %d of member %v is task %v's and task %v's", p.name, n, p.node, other, core.TaskID(t.Id))
				}
				given[p] = core.TaskID(t.Id)
			}
		}
	}
	if !maps.EqualFunc(x.taken, s.tasks.taken, maps.Equal) || !maps.EqualFunc(x.sharing, s.tasks.sharing, maps.Equal) {
		return fmt.Errorf("the open grants have %v and the keys %v, the index says %v and %v", x.taken, x.sharing, s.tasks.taken, s.tasks.sharing)
	}
	for _, key := range slices.Sorted(maps.Keys(x.sharing)) {
		if n, least := s.Sharing(key); uint64(n) > least {
			return fmt.Errorf("%d tasks with the key %q are out: at most %d may be", n, key, least)
		}
	}
	return nil
}
