package commands

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// outputReader is the output of one task, or of one element of a task, on its way to the
// user.
type outputReader struct {
	c       *call
	label   string // of an element
	taken   bool   // the cluster has just taken the task, so that it is there
	print   func(*api.Output) error
	ends    tails
	attempt uint32 // the last that was heard of
	open    bool   // the line that was printed last has not ended
}

// readOutput is how a client reads the output of a task.
type readOutput func(ctx context.Context, id string, follow bool, each func(*api.Output) error) (*api.Task, error)

// run reads to the end of the task, or without follow to the end of what there is.
// It says if some of the output could not be had; whole is false then.
func (r *outputReader) run(ctx context.Context, cl *client.Client, id string, follow bool) (task *api.Task, whole bool, err error) {
	read := cl.Output
	if r.taken {
		read = cl.OutputOfTaken
	}
	if r.c.Bool("last-attempt") {
		if err := r.announceAll(ctx, read, id); err != nil {
			return nil, false, err
		}
		follow = false
	}
	task, err = read(ctx, id, follow, r.take)
	if err != nil {
		return task, false, err
	}
	r.c.patience.rest()() // a task that has printed nothing is an answer, too
	if !r.c.isJSON() {
		if err := r.ends.complete(task, r.take); err != nil {
			return task, false, err
		}
	}
	if n := len(task.Attempts); n > 0 {
		r.begins(task.Attempts[n-1].N, " and has printed nothing")
	}
	r.ends.warn(ctx, r.c, cl, task)
	return task, r.ends.whole(task), nil
}

// take takes one piece.
func (r *outputReader) take(piece *api.Output) error {
	defer r.c.patience.rest()()
	r.begins(piece.Attempt, "")
	r.ends.add(piece)
	if piece.Gap > 0 && !r.c.isJSON() {
		r.note("%d bytes of output are missing here: the member has not stored them", piece.Gap)
	}
	r.open = r.label == "" && !bytes.HasSuffix(piece.Data, []byte("\n"))
	return r.print(piece)
}

// begins says that what follows is another attempt's.
func (r *outputReader) begins(attempt uint32, more string) {
	if attempt > r.attempt && attempt > 1 && !r.c.isJSON() {
		r.note("attempt %d began here%s", attempt, more)
	}
	r.attempt = max(r.attempt, attempt)
}

// note tells a person something on a line of its own.
func (r *outputReader) note(format string, args ...any) {
	if r.c.quiet {
		return
	}
	who := "hb"
	if r.label != "" {
		who = render.Safe(r.label)
	}
	if r.open {
		who, r.open = "\n"+who, false
	}
	fmt.Fprintf(r.c.stderr, "%s: %s\n", who, fmt.Sprintf(format, args...))
}

// announceAll is the first look at a task of which only the last attempt counts on
// stdout: it prints what is for stderr as it comes. What is printed of the last attempt
// is read when that has ended.
func (r *outputReader) announceAll(ctx context.Context, read readOutput, id string) error {
	first := outputReader{c: r.c, label: r.label}
	task, err := read(ctx, id, true, func(piece *api.Output) error {
		first.begins(piece.Attempt, "")
		if piece.Stream == "stderr" {
			return r.print(piece)
		}
		return nil
	})
	if err != nil {
		return err
	}
	last := uint32(len(task.Attempts))
	if last > 0 {
		last = task.Attempts[last-1].N
	}
	print := r.print
	r.attempt, r.print = last, func(piece *api.Output) error {
		if piece.Stream == "stderr" || piece.Attempt != last {
			return nil
		}
		return print(piece)
	}
	return nil
}

// copyOutput writes a piece of a task's output to the stream it came from.
func (c *call) copyOutput(piece *api.Output) error {
	if c.isJSON() {
		return render.JSON(c.stdout, piece)
	}
	into := c.console().Verbatim()
	if piece.Stream == "stderr" {
		if into = io.Writer(console.Checked(c.stderr)); c.quiet {
			into = io.Discard
		}
	}
	_, err := into.Write(piece.Data)
	return err
}
