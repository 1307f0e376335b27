package problems

import (
	"time"

	"hb/core/api"
)

// cloneShown is how long a clone of a worker stays a problem. It has stopped, so the cluster cannot
// see when it has been repaired.
const cloneShown = time.Hour

// cloned reports a worker whose identity a second machine has used.
func (j *judge) cloned(m *api.Member) {
	if m.Copy == nil || j.Now.Sub(m.Copy.Seen) >= cloneShown {
		return
	}
	j.add("worker-copied", m.Name, "the machine at %s is a copy of the worker %s", m.Copy.Address, m.Name).
		because("only one of them gets tasks, and this one was told to stop").
		fix("give it an identity of its own, on that machine: hb join --new-machine --name NAME TOKEN HOST").
		fix("if both have booted from one image, take it again before hb join").Since = &m.Copy.Seen
}
