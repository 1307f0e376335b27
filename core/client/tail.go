package client

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/core/api"
)

// tailLength is how much of the end of each stream a task's record keeps.
const tailLength = 4 << 10

// tails counts the output that has arrived, to tell whether it is whole. It also remembers the end
// of each stream, for a task whose output was not counted where it ran.
type tails struct {
	attempt uint32
	reached uint64            // the offset at which its last piece ends
	gaps    uint64            // bytes of it that were missing on the way
	ends    map[string][]byte // by stream

	// total and cut are those of the stream's last line; see api.Output.
	total uint64
	cut   bool
}

// add records a piece of output.
func (t *tails) add(piece *api.Output) {
	if piece.Attempt != t.attempt || t.ends == nil {
		t.attempt, t.gaps, t.ends = piece.Attempt, 0, map[string][]byte{}
		t.reached = 0
	}
	t.reached = max(t.reached, piece.Offset) + uint64(len(piece.Data))
	t.gaps += piece.Gap
	end := append(t.ends[piece.Stream], piece.Data[max(0, len(piece.Data)-tailLength):]...)
	t.ends[piece.Stream] = append(end[:0], end[max(0, len(end)-tailLength):]...)
}

// missing reports whether the task has printed more than was added.
func (t *tails) missing(task *api.Task) bool {
	if t.total > 0 {
		return !t.isOfLastAttempt(task) || t.reached < t.total
	}
	return t.cut || t.endsDiffer(task)
}

// isOfLastAttempt reports whether the last piece that was added is of the task's last attempt.
func (t *tails) isOfLastAttempt(task *api.Task) bool {
	n := len(task.Attempts)
	return n == 0 || task.Attempts[n-1].N == t.attempt
}

// endsDiffer reports whether the end of a stream differs from the tail in the task's record. A difference
// proves that output was lost, but a match does not prove that it is complete.
func (t *tails) endsDiffer(task *api.Task) bool {
	if task.Result == nil {
		return false
	}
	lacks := func(stream, kept string) bool {
		printed := strings.ToValidUTF8(string(t.ends[stream]), "\uFFFD")
		return !strings.HasSuffix(printed, strings.TrimLeft(kept, "\uFFFD")) // a cut may have split a letter
	}
	return lacks("stdout", task.Result.StdoutTail) || lacks("stderr", task.Result.StderrTail)
}

// whole reports whether all output of the last attempt was added.
func (t *tails) whole(task *api.Task) bool {
	return task == nil || t.gaps == 0 && !t.missing(task)
}

// complete passes missing output to print if the record has all of it, as it does for short
// output.
func (t *tails) complete(task *api.Task, print func(*api.Output) error) error {
	if task == nil || task.Result == nil || !t.missing(task) {
		return nil
	}
	last := t.attempt
	if n := len(task.Attempts); n > 0 {
		last = task.Attempts[n-1].N
	}
	if last != t.attempt {
		t.ends = nil // what was printed is an earlier attempt's
	}
	// A full disk sets Truncated, too, but leaves the record whole. Only an element's may be cut short.
	cut := task.Result.Truncated && (task.Result.OutputLost == nil || strings.Contains(task.ID, "."))
	repaired := task.Result.StdoutTail+task.Result.StderrTail != ""
	for _, kept := range []struct{ stream, text string }{
		{"stdout", task.Result.StdoutTail}, {"stderr", task.Result.StderrTail},
	} {
		rest, is := strings.CutPrefix(kept.text, string(t.ends[kept.stream]))
		whole := !cut && len(kept.text) < tailLength && !strings.Contains(kept.text, "\uFFFD") // which stands for other bytes
		repaired = repaired && is && whole
		if !is || rest == "" || !whole {
			continue
		}
		if err := print(&api.Output{Attempt: last, Stream: kept.stream, Data: []byte(rest)}); err != nil {
			return err
		}
	}
	t.cut = t.cut && !repaired
	return nil
}

// salvage passes to print the tails in the record of those streams of which nothing has arrived.
// The output still counts as incomplete. It reports whether there were any.
func (t *tails) salvage(task *api.Task, print func(*api.Output) error) (bool, error) {
	if len(task.Attempts) == 0 || task.Result == nil {
		return false, nil
	}
	last, some := task.Attempts[len(task.Attempts)-1].N, false
	for _, piece := range []*api.Output{
		{Attempt: last, Stream: "stdout", Data: []byte(task.Result.StdoutTail)},
		{Attempt: last, Stream: "stderr", Data: []byte(task.Result.StderrTail)},
	} {
		if len(piece.Data) == 0 || t.attempt == last && len(t.ends[piece.Stream]) > 0 {
			continue
		}
		some = true
		err := print(piece)
		if err != nil {
			return some, err
		}
	}
	return some, nil
}

// whyAbsent explains that the member that ran a task last is down or has left, or returns "".
func whyAbsent(ctx context.Context, c *Client, task *api.Task) string {
	if len(task.Attempts) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	members, err := c.Members(ctx)
	if err != nil {
		return ""
	}
	name := task.Attempts[len(task.Attempts)-1].Node
	why := fmt.Sprintf("it was on %s, which has left the cluster", name)
	for _, m := range members.All() {
		switch {
		case m.Name != name || m.Status == "left":
		case m.Status == "dead" || m.Status == "unreachable":
			return fmt.Sprintf("it is on %s, which is down: try again when that member is back", name)
		default:
			why = ""
		}
	}
	return why
}

// brokenLinkTo describes the link to the member that ran a task last, if no path leads there.
func brokenLinkTo(ctx context.Context, c *Client, task *api.Task) string {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	s, err := c.Status(ctx)
	if err != nil || len(task.Attempts) == 0 {
		return ""
	}
	for _, l := range s.Links {
		ends := func(name string) bool {
			return slices.ContainsFunc(l.Between, func(end api.Named) bool { return end.Name != nil && *end.Name == name })
		}
		if ran := task.Attempts[len(task.Attempts)-1].Node; ran != s.Name && l.Via == nil && !l.UDPOnly && ends(s.Name) && ends(ran) {
			return l.Text
		}
	}
	return ""
}

// whyMissing explains why a member that is up does not have the output. none says that it
// has sent nothing at all: a member that limits output keeps at least its beginning.
func whyMissing(task *api.Task, none bool, now time.Time) string {
	switch {
	case task.Result != nil && task.Result.OutputLost != nil:
		return "the member could not store it: " + *task.Result.OutputLost
	case task.Ended != nil && now.Sub(*task.Ended) >= time.Hour:
		return "the member has deleted it: output.keep in hb.toml says how long it is stored, if the disk has room"
	case none:
		return "the member no longer has it: members delete output early if they are short of room (hb help logs), and a replaced member lacks that of its predecessor"
	}
	return "the member has stored no more, or was away while the output was read"
}

// whyLost explains why the end of a task's output cannot be read.
func (c *Client) whyLost(ctx context.Context, task *api.Task, none bool) string {
	if task.Result != nil && task.Result.Copies > 0 && task.Result.OutputLost == nil {
		return "the members that had copies of it are down, or have deleted them"
	}
	if why := whyAbsent(ctx, c, task); why != "" {
		return why
	}
	if link := brokenLinkTo(ctx, c, task); link != "" {
		return link + ": try again on another member"
	}
	if task.Pool != "" {
		return "the worker has deleted it, or cannot connect to this member"
	}
	return whyMissing(task, none, time.Now())
}
