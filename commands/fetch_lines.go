package commands

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/items"
)

// fetchOfLines gets a path for each line of a task that has ended, to where --fetch would have
// put it. A line that has failed may have left nothing.
func fetchOfLines(ctx context.Context, c *call, cl *client.Client, task *api.Task, path, to string) error {
	switch {
	case task.ItemLost != nil:
		return core.Faultf(core.CodeUnheard, "the lines of task %s are unknown: %s", task.ID, *task.ItemLost)
	case strings.Contains(path, "{#}"):
		return usage("%s: hb fetch does not know the numbers of the lines", path).WithHint("hb fetch %s.1 PATH gets the file of one", task.ID)
	case to == "-":
		return usage("task %s has %d elements: only a file of one can be printed", task.ID, len(task.Elements)).WithHint("hb fetch %s.1 PATH --to -", task.ID)
	}
	shown := c.console().NewTransfer("fetched", 0)
	defer shown.End()
	all := newElements(c, task)
	return all.fetch(ctx, cl, func(ctx context.Context, e *element) error {
		if e.Item == nil || !api.IsFinal(e.Status) {
			return nil
		}
		e.label = *e.Item
		if strings.ContainsRune(e.label, utf8.RuneError) { // which stands for bytes that are not known here
			return core.Faultf(core.CodeBadInput, "this line is not UTF-8, so hb fetch does not know its file").WithHint("hb fetch %s gets all files of the line", e.id)
		}
		from := items.Item{Line: []byte(*e.Item)}.Fill(path)
		at, err := placeOf(from, "", false)
		if err != nil {
			return err
		}
		at.dir = filepath.Join(to, at.dir)
		err = fetchUntil(ctx, c, cl, time.Time{}, e.id, from, at, shown)
		var fault *core.Fault
		if e.Status != "succeeded" && errors.As(err, &fault) && fault.Code == core.CodeUnheard {
			return nil
		}
		return err
	})
}
