package tasks

import (
	"context"
	"fmt"
	"io"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
)

// addChanges sets t.Changes if t is a failed run of a job that has succeeded before.
func addChanges(ctx context.Context, c *call.Call, cl *client.Client, t *api.Task) {
	var err error
	t.Changes, err = cl.ChangesIfFailed(ctx, t)
	if err != nil {
		c.Console().Notef("hb: cannot compare it with the last success: %s", render.Safe(err.Error()))
	}
}

// printChanges prints the last success of a job, and what has changed since.
func printChanges(c *call.Call, changes *api.Changes) error {
	if changes == nil {
		return nil
	}
	var b strings.Builder
	good := changes.LastSuccess
	fmt.Fprintf(&b, "\nlast success: task %s at %s", good.Task, c.FormatTime(good.At))
	if good.Node != nil {
		b.WriteString(" on " + render.Safe(*good.Node))
	}
	b.WriteString("\n")
	for _, d := range changes.Differences {
		b.WriteString("  " + render.Safe(d.Text))
		if d.At != nil {
			b.WriteString(" (" + c.FormatTime(d.At) + ")")
		}
		b.WriteString("\n")
	}
	switch {
	case !changes.Compared:
		b.WriteString("  its record has expired, so there is nothing to compare with\n")
	case len(changes.Differences) == 0:
		b.WriteString("  hb has recorded no difference\n")
	}
	_, err := io.WriteString(c.Stdout, b.String())
	return err
}
