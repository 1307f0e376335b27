package runner

import (
	"slices"

	"hb/core"
)

// past is what the runner remembers of attempts that it is done with: the
// newest Remembered fences, and that everything up to floor is done with too.
type past struct {
	fences []core.Fence // sorted
	floor  core.Fence
	tasks  map[core.Fence]core.TaskID // of fences
	newest map[core.TaskID]doneAttempt
}

type doneAttempt struct {
	fence core.Fence
	n     uint32
}

func newPast() past {
	return past{
		tasks: map[core.Fence]core.TaskID{}, newest: map[core.TaskID]doneAttempt{},
	}
}

// done says whether a fence is done with.
func (p *past) done(f core.Fence) bool {
	_, known := p.tasks[f]
	return known || f <= p.floor
}

// add remembers a fence; n is zero when the attempt never came here.
func (p *past) add(f core.Fence, task core.TaskID, n uint32) {
	if p.done(f) {
		return
	}
	at, _ := slices.BinarySearch(p.fences, f)
	p.fences = slices.Insert(p.fences, at, f)
	p.tasks[f] = task
	if n > p.newest[task].n {
		p.newest[task] = doneAttempt{f, n}
	}
	for len(p.fences) > Remembered {
		p.evict()
	}
}

// evict forgets the lowest fence: from now on it is below the floor.
func (p *past) evict() {
	f := p.fences[0]
	p.fences, p.floor = p.fences[1:], f
	if task := p.tasks[f]; p.newest[task].fence == f {
		delete(p.newest, task)
	}
	delete(p.tasks, f)
}
