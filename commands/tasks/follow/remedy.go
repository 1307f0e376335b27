package follow

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"hb/commands/console"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/linux/proc/program"
	"hb/core/wire"
)

// failures records why a task or its elements have failed, where an option can help.
type failures struct{ timedOut, outOfMemory, denied, needsRoot, notFound, closedDir bool }

// asksForRoot matches what systemctl, apt, dnf, sudo and others say to a user who is not root.
var asksForRoot = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)interactive authentication required|are you root|must be (run as )?(root|superuser)|superuser privilege|"no new privileges" flag`)
})

func (f *failures) add(status string, outOfMemory bool, stderr string) {
	f.timedOut = f.timedOut || status == api.TimedOut
	f.outOfMemory = f.outOfMemory || outOfMemory
	f.denied = f.denied || status == api.Failed && strings.Contains(stderr, "ermission denied")
	f.needsRoot = f.needsRoot || status == api.Failed && asksForRoot().MatchString(stderr)
}

// failuresOf returns the failures that the record of a task shows.
func failuresOf(t *api.Task) (f failures) {
	f.addTask(t)
	for _, e := range t.Elements {
		f.add(e.Status, e.OutOfMemory, "")
	}
	return f
}

func (f *failures) addTask(t *api.Task) {
	r := cmp.Or(t.Result, &api.Result{})
	f.add(t.Status, r.OutOfMemory, r.StderrTail)
	f.notFound = f.notFound || r.Error != nil && program.IsNotFound(*r.Error)
	f.closedDir = f.closedDir || r.Error != nil && program.IsClosedDirectory(*r.Error)
}

// retryLine returns the command that runs the failed parts of t again, with twice the limits that
// they have reached. changes reports whether it has any such option. It leaves out a limit that the
// member would lower again.
func (f failures) retryLine(t *api.Task) (line string, changes bool) {
	flags := ""
	if f.timedOut && t.TimeLimit != nil && t.AskedTimeLimit == 0 {
		flags += " --time-limit " + core.FormatDuration(time.Duration(2**t.TimeLimit*float64(time.Second)))
	}
	if f.outOfMemory && canRaiseMemory(t) {
		need := wire.Memory + "=SIZE"
		for _, word := range t.Need {
			if a, err := wire.ParseAmount(word); err == nil && a.Name == wire.Memory {
				a.Amount *= 2
				need = a.Word()
			}
		}
		flags += " --need " + need
	}
	if stoppedByFailures(t) && !t.All {
		flags += " --max-failures all"
	}
	line = "hb task retry"
	if t.All || t.Array > 0 || t.Items != nil {
		line += " --failed"
	}
	id, _, _ := strings.Cut(t.ID, ".")
	return line + flags + " " + id, flags != ""
}

// NoteSentFiles says which files a retry of t gets, if t has sent any.
func NoteSentFiles(c *console.Console, t *api.Task) {
	if t.Files != nil && t.Files.ID != "" {
		c.Notef("hb: a retry uses the files as they were first sent; if you have repaired some, repeat the original command for those")
	}
}

// stoppedByFailures reports whether a task has left elements out, and has a limit on failures. Without
// one, they were cancelled singly.
func stoppedByFailures(t *api.Task) bool {
	leftOut := t.Progress != nil && t.Progress.Done < t.Progress.Total
	return failureLimit(t) > 0 && leftOut && t.Status == api.Failed
}

// failureLimit returns the number of failures after which a task starts no more elements, or 0 if there is none.
func failureLimit(t *api.Task) uint32 {
	if t.MaxFailures == 0 && t.Parallel > 0 && t.Items == nil {
		return 1
	}
	return uint32(max(t.MaxFailures, 0))
}

// ReachedMaxFailures reports whether so many elements of a task have failed that no more may start.
func ReachedMaxFailures(t *api.Task) bool {
	limit := failureLimit(t)
	return limit > 0 && t.Progress != nil && t.Progress.Failed >= limit
}

// canRaiseMemory reports whether --need may give a task more memory. A named task that has asked for
// none has the limit of its definition, and hb exec reserves nothing.
func canRaiseMemory(t *api.Task) bool {
	if len(t.Argv) > 0 {
		return !t.Exec
	}
	asked := slices.ContainsFunc(t.Need, func(word string) bool { return strings.HasPrefix(word, wire.Memory+"=") })
	return asked && !memoryWasLowered(t)
}

// withLimitsInForce returns t with the limits that its definition imposes, if t is a named task that
// ran out of time or memory. Otherwise, or if the node does not answer, it returns t unchanged.
//
// For a task with elements it fetches the full record, which alone shows their limits. It sets
// AskedTimeLimit if the definition would not allow a retry twice the time.
func (f failures) withLimitsInForce(ctx context.Context, cl *client.Client, t *api.Task) *api.Task {
	reached := f.timedOut || f.outOfMemory
	if !reached || len(t.Argv) > 0 {
		return t
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if len(t.Elements) == 0 && t.Progress != nil {
		whole, _ := cl.Task(ctx, t.ID) // it only improves a hint
		t = cmp.Or(whole, t)
	}
	if !f.timedOut || t.TimeLimit == nil || t.AskedTimeLimit > 0 {
		return t
	}
	retry := api.Spec{Name: t.Name, Pool: t.Pool, TimeLimit: 2 * *t.TimeLimit}
	if t.On != nil {
		retry.On = *t.On
	}
	plan, err := cl.Explain(ctx, retry)
	if err != nil || !slices.ContainsFunc(plan.Warnings, func(w string) bool { return strings.HasPrefix(w, "--time-limit ") }) {
		return t
	}
	capped := *t
	capped.AskedTimeLimit = retry.TimeLimit
	return &capped
}

// memoryWasLowered reports whether the task's definition allows less memory than was asked for.
func memoryWasLowered(t *api.Task) bool {
	return slices.ContainsFunc(t.AskedNeed, func(word string) bool {
		return strings.HasPrefix(word, wire.Memory+"=") && !slices.Contains(t.Need, word)
	})
}

// definitionHint names the limit in hb.toml that t has reached, which no flag can raise. It returns
// "" if there is none.
func (f failures) definitionHint(t *api.Task) string {
	var key string
	switch {
	case len(t.Argv) > 0:
		return ""
	case f.timedOut && t.AskedTimeLimit > 0:
		asked := core.FormatDuration(time.Duration(t.AskedTimeLimit * float64(time.Second)))
		return fmt.Sprintf("raise time_limit under [tasks.%s] in the members' hb.toml, and then ask for %s; no flag can exceed that key", t.Name, asked)
	case f.timedOut && t.TimeLimit == nil:
		key = "time_limit"
	case f.outOfMemory && memoryWasLowered(t):
		key = "memory"
	case f.outOfMemory && !canRaiseMemory(t):
		return fmt.Sprintf("raise memory under [tasks.%s] in the members' hb.toml; if there is no such limit, use --need mem=SIZE", t.Name)
	default:
		return ""
	}
	return fmt.Sprintf("raise %s under [tasks.%s] in the members' hb.toml; no flag can exceed it", key, t.Name)
}

// note prints why a task has failed, and a remedy, where its exit code and output do not say it.
func (f failures) note(c *console.Console, t *api.Task) {
	if c.IsJSON() || t.Status != api.Failed {
		return
	}
	line, changes := f.retryLine(t)
	stopped := t.Progress != nil && t.Progress.Done < t.Progress.Total
	if (changes || stopped || isRollout(t)) && t.Reason != nil {
		c.Warn(*t.Reason, line)
	} else if changes {
		c.Notef("hint: %s", line)
	}
	if hint := f.definitionHint(t); hint != "" {
		c.Hint(hint)
	}
	f.noteUser(c, t)
}

// noteUser prints a hint if a task has failed because its user lacks a permission.
func (f failures) noteUser(c *console.Console, t *api.Task) {
	switch {
	case t.User != "" || t.Exec:
	case f.needsRoot && len(t.Argv) > 0, f.denied && t.Here && fromRoot(t):
		c.Hint(asRootHint)
	case f.closedDir && len(t.Argv) > 0 && t.Progress != nil: // a single task's error has this hint
		c.Hint(closedDirHint(t))
	case f.denied && t.Here:
		c.Notef(`hint: tasks do not have your rights on workers, or on members whose hb.toml has run_as = "shared"`)
	}
}
