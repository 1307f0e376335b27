package web

import (
	"cmp"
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

const (
	// maxLastLines is for how many failing schedules the front page shows a line of output.
	maxLastLines = 20
	// lastLinesTimeout limits the wait for them all.
	lastLinesTimeout = 500 * time.Millisecond
	// maxLineLength is the length to which such a line is cut.
	maxLineLength = 200
)

// addLastLines gives the first failing schedules the last line of their failed run.
func (p *source) addLastLines(ctx context.Context, rows []scheduleRow) {
	ctx, cancel := context.WithTimeout(client.WithStale(ctx), lastLinesTimeout) // an ended run does not change
	defer cancel()
	left := maxLastLines
	for i, row := range rows {
		if row.Blamed != "" && left > 0 {
			left--
			rows[i].LastLine = p.lastLineOf(ctx, row.Blamed)
		}
	}
}

// lastLineOf returns the last line of a task, or of its first failed element, or "". The node
// omits output that the user of hb web may not see.
func (p *source) lastLineOf(ctx context.Context, id string) string {
	t, err := p.client.TaskWithElements(ctx, id, 1, "")
	if err == nil && len(t.Elements) > 0 {
		t, err = p.client.TaskWithElements(ctx, fmt.Sprint(id, ".", t.Elements[0].N), 0, "")
	}
	if err != nil || t.Result == nil || t.Status == api.Succeeded {
		return ""
	}
	line := cmp.Or(lastLine(t.Result.StderrTail), lastLine(t.Result.StdoutTail), render.Text(t.Result.Error))
	return render.Safe(core.Shorten(line, maxLineLength))
}

// lastLine returns the last line of output that is neither blank nor a hint, or "".
func lastLine(output string) string {
	lines := strings.FieldsFunc(output, func(r rune) bool { return r == '\n' || r == '\r' })
	for _, line := range slices.Backward(lines) {
		line = strings.TrimSpace(line)
		if line != "" && !strings.HasPrefix(line, "hint: ") {
			return line
		}
	}
	return ""
}
