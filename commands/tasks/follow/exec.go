package follow

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
)

// This file ends the wait of hb exec for silent machines, and points users of hb run to hb exec.

// askTimeout limits the requests of this file, which only improve a message.
const askTimeout = 2 * time.Second

func (r *run) isExec() bool { return r.job != nil && r.job.Spec.Exec }

// patience returns how long the run waits for a silent machine, or 0 for no limit.
func (r *run) patience() time.Duration {
	if r.isExec() || r.isCopy() {
		return core.ExecPatience
	}
	return 0
}

// leaveSilent prints the summary of a task whose other machines have ended, and returns the error that
// names the silent ones.
func (r *run) leaveSilent(ctx context.Context, id string, p *elementPrinter) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	record, err := r.client.Task(ctx, id)
	what := "silent"
	if err != nil {
		record, what = r.record, "out of this node's reach"
	}
	r.record = record
	err = p.summarize(record)
	if err != nil {
		return err
	}
	var names []string
	for _, e := range record.Elements {
		ended := p.all[e.N].ended || r.noOutput && api.IsFinal(e.Status)
		if !ended {
			names = append(names, p.label(e.N))
		}
	}
	slices.Sort(names)
	who := cmp.Or(hostlist.Some(slices.Compact(names)), "the cluster")
	if r.isCopy() {
		return core.Faultf(core.CodeTaskLost, "stopped waiting for %s, %s for %s", who, what, core.FormatDuration(core.ExecPatience))
	}
	return core.Faultf(core.CodeTaskLost, "stopped waiting for %s, %s for %s; hb does not end the command there", who, what, core.FormatDuration(core.ExecPatience)).
		WithHint("hb task wait %s waits for the result, and hb logs %[1]s prints the output", id)
}

// mayExec reports whether the caller could run this command with hb exec instead.
func (r *run) mayExec() bool {
	if r.job == nil || r.console.Quiet {
		return false
	}
	spec := &r.job.Spec
	isBatch := spec.Array > 0 || len(spec.Need) > 0
	if spec.Exec || len(spec.Argv) == 0 || isBatch {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	caller, err := r.client.Caller(ctx)
	return err == nil && caller.Right == "admin"
}

// hintAtExec names hb exec, once, if a command for particular machines waits for their slots.
func (r *run) hintAtExec(cause core.Cause) {
	if cause != core.CauseNoSlot || r.hinted || r.job == nil {
		return
	}
	r.hinted = true
	if (r.job.Spec.All || r.job.Spec.On != "") && r.mayExec() {
		r.console.Notef("hint: hb exec starts a command at once, without a slot")
	}
}

// hintAtShell helps a user who has quoted a whole line, as for ssh, in a task with elements.
func (r *run) hintAtShell(t *api.Task, f failures) {
	if !f.notFound || r.console.IsJSON() {
		return
	}
	hint := cmp.Or(render.ShellHint(t.Argv), pathHint(t))
	if hint != "" {
		r.console.Hint(hint)
	}
}
