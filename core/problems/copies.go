package problems

import (
	"time"

	"hb/core/api"
)

// copyShown is how long a copy of a worker stays a problem. It has stopped, so the cluster cannot
// see when it has been repaired.
const copyShown = time.Hour

// copied reports a worker whose identity a second machine has used.
func (j *judge) copied(m *api.Member) {
	if m.Copy == nil || j.Now.Sub(m.Copy.Seen) >= copyShown {
		return
	}
	j.add("worker-copied", m.Name, "the machine at %s is a copy of the worker %s", m.Copy.Address, m.Name).
		because("only one of them gets tasks, and this one was told to stop").
		fix("give it an identity of its own, on that machine: hb join --new-machine --name NAME TOKEN HOST").
		fix("if both have booted from one image, take it again before hb join").Since = &m.Copy.Seen
}
