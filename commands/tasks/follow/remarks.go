package follow

import (
	"slices"
	"strings"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
)

// remarks collects what hb run says once about a task and all its elements.
type remarks struct {
	orphans   int      // processes that were left running, and killed
	unlimited []string // limits that were not enforced
}

func (r *remarks) add(orphans uint32, unlimited []string) {
	r.orphans += int(orphans)
	r.unlimited = append(r.unlimited, unlimited...)
	slices.Sort(r.unlimited)
	r.unlimited = slices.Compact(r.unlimited)
}

func (r *remarks) addTask(t *api.Task) {
	if t.Result != nil {
		r.add(t.Result.EndedChildren, t.Result.Unlimited)
	}
}

func (r *remarks) print(c *console.Console, mayExec func() bool) {
	if c.IsJSON() {
		return
	}
	if r.orphans > 0 {
		c.Notef("hb: the command has ended; hb also ended %s that it had left running\nhint: for a task that hb.toml defines, keep_children = true leaves them running", render.Processes(r.orphans))
		if mayExec() {
			c.Notef("hint: hb exec leaves them running, too")
		}
	}
	if len(r.unlimited) > 0 {
		c.Tipf("hb: the limit on %s was not enforced\nhint: hb doctor on the task's member says why", render.Safe(strings.Join(r.unlimited, " and ")))
	}
}
