package commands

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// tailLength is how much of the end of each stream a task's record keeps.
const tailLength = 4 << 10

// tails remembers the end of what was printed, to see in the end whether it was
// all: a member keeps a bounded amount of an attempt's output, and goes on.
type tails struct {
	attempt uint32
	gaps    uint64            // bytes of it that were missing on the way
	ends    map[string][]byte // by stream
}

// add takes a piece of output.
func (t *tails) add(piece *api.Output) {
	if piece.Attempt != t.attempt || t.ends == nil {
		t.attempt, t.gaps, t.ends = piece.Attempt, 0, map[string][]byte{}
	}
	t.gaps += piece.Gap
	end := append(t.ends[piece.Stream], piece.Data...)
	t.ends[piece.Stream] = append([]byte(nil), end[max(0, len(end)-tailLength):]...)
}

// missing says whether the task printed something after that.
func (t *tails) missing(task *api.Task) bool {
	if task.Result == nil {
		return false
	}
	lacks := func(stream, kept string) bool {
		printed := strings.ToValidUTF8(string(t.ends[stream]), "\uFFFD")
		return !strings.HasSuffix(printed, strings.TrimLeft(kept, "\uFFFD")) // a cut may have split a letter
	}
	return lacks("stdout", task.Result.StdoutTail) || lacks("stderr", task.Result.StderrTail)
}

// whole says whether all that the task printed, in its last attempt, was printed here.
func (t *tails) whole(task *api.Task) bool {
	return task == nil || t.gaps == 0 && !t.missing(task)
}

// verdictOn is the verdict on a task, but for one that has succeeded and whose output
// did not all get here: a shell that reads it has to notice.
func verdictOn(task *api.Task, whole bool) error {
	if err := verdict(task); err != nil || whole {
		return err
	}
	return core.Faultf(core.CodeTaskLost, "task %s succeeded, but some of its output is missing here", task.ID).
		WithHint("have the task write long output to a file, or directly to where it belongs")
}

// complete prints what is missing where the record has it: all of a short output is
// there, though its member's disk was full or has kept it no longer.
func (t *tails) complete(task *api.Task, print func(*api.Output) error) error {
	if task == nil || !t.missing(task) {
		return nil
	}
	last := t.attempt
	if n := len(task.Attempts); n > 0 {
		last = task.Attempts[n-1].N
	}
	if last != t.attempt {
		t.ends = nil // what was printed is an earlier attempt's
	}
	for _, kept := range []struct{ stream, text string }{
		{"stdout", task.Result.StdoutTail}, {"stderr", task.Result.StderrTail},
	} {
		rest, is := strings.CutPrefix(kept.text, string(t.ends[kept.stream]))
		whole := len(kept.text) < tailLength && !strings.Contains(kept.text, "\uFFFD") // which stands for other bytes
		if !is || rest == "" || !whole {
			continue
		}
		if err := print(&api.Output{Attempt: last, Stream: kept.stream, Data: []byte(rest)}); err != nil {
			return err
		}
	}
	return nil
}

// warn tells a person that the output is not all there.
func (t *tails) warn(ctx context.Context, c *call, cl *client.Client, task *api.Task) {
	if task == nil || c.quiet || !t.missing(task) {
		return
	}
	why := whyMissing(task, time.Now())
	if name := awayWith(ctx, cl, task); name != "" {
		why = fmt.Sprintf("it is on %s, which is down: try again when that member is back", name)
	} else if link := brokenLinkTo(ctx, cl, task); link != "" {
		why = link + ": try again on another member"
	}
	fmt.Fprintf(c.stderr, "hb: the end of the output of task %s is missing: %s\nhint: hb task show %s has the last lines\n", task.ID, render.Safe(why), task.ID)
}

// awayWith is the member that ran a task last, if it cannot be asked for the output now.
func awayWith(ctx context.Context, cl *client.Client, task *api.Task) string {
	if len(task.Attempts) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	members, err := cl.Members(ctx)
	if err != nil {
		return ""
	}
	name := task.Attempts[len(task.Attempts)-1].Node
	for _, m := range members.Members {
		if m.Name == name && (m.Status == "dead" || m.Status == "unreachable") {
			return name
		}
	}
	return ""
}

// brokenLinkTo describes the link to the member that ran a task last, if no path leads there.
func brokenLinkTo(ctx context.Context, cl *client.Client, task *api.Task) string {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil || len(task.Attempts) == 0 {
		return ""
	}
	for _, l := range s.Links {
		ends := func(name string) bool {
			return slices.ContainsFunc(l.Between, func(end api.Named) bool { return orEmpty(end.Name) == name })
		}
		if ran := task.Attempts[len(task.Attempts)-1].Node; ran != s.Name && l.Via == nil && !l.UDPOnly && ends(s.Name) && ends(ran) {
			return l.Text
		}
	}
	return ""
}

// whyMissing says what became of output that is not there any more.
func whyMissing(task *api.Task, now time.Time) string {
	switch {
	case task.Result.OutputLost != nil:
		return "the member could not store it: " + *task.Result.OutputLost
	case task.Ended != nil && now.Sub(*task.Ended) >= time.Hour:
		return "the member has deleted it: output.keep in hb.toml says how long it is stored, if the disk has room"
	}
	return "the member has stored no more"
}
