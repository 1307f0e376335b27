package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/files/planted"
	"hb/core/files/replace"
	"hb/core/text/textfile"
)

// execForEvent runs the user's command for an event until it succeeds.
func execForEvent(ctx context.Context, c *call.Call, command string, e *api.Event) error {
	var event strings.Builder
	if err := render.JSON(&event, e); err != nil {
		return err
	}
	// A name from elsewhere may hold a zero byte, which an environment cannot.
	env := []string{"HB_EVENT_KIND=" + e.Kind, "HB_EVENT_SUBJECT=" + strings.ReplaceAll(e.Subject, "\x00", "")}
	env = append(env, "HB_EVENT_DETAIL="+strings.ReplaceAll(e.Detail, "\x00", ""))
	return c.ExecUntilDone(ctx, command, e.Kind+" "+e.Subject, event.String(), env, func() bool { return false })
}

// readCursor resumes at the cursor that is saved in a file. Without the file, the flags decide
// where to begin.
func readCursor(file string, q *client.EventQuery) error {
	if file == "" {
		return nil
	}
	if err := planted.Examine(file).Err(); err != nil {
		return core.Faultf(core.CodeDenied, "cannot trust the cursor: %v", err)
	}
	text, err := textfile.Read(file, 1000)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot read the cursor: %v", err)
	}
	var cursor uint64
	if n, err := fmt.Sscanf(string(text), "%d %d %d\n", &cursor, &q.After.Index, &q.After.Seen); n != 3 || err != nil {
		return core.Faultf(core.CodeBadInput, "%s holds no cursor", file).WithHint("delete the file to start again from the newest event")
	}
	q.Since = fmt.Sprint(cursor)
	return nil
}

// writeCursor replaces the cursor file atomically. Losing the last write in a crash has the same
// effect as hb exiting just before it.
func writeCursor(file, cursor string, at client.Place) error {
	if file == "" {
		return nil
	}
	err := replace.Swap(file, func(f *os.File) error {
		_, err := fmt.Fprintf(f, "%s %d %d\n", cursor, at.Index, at.Seen)
		return err
	})
	if err != nil {
		return core.Faultf(core.CodeIO, "cannot store the cursor: %v", err)
	}
	return nil
}
