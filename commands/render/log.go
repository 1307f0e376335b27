package render

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"hb/core/api"
)

// EntryText returns the text of a log entry for people: with elements as ID.N, times in words,
// and a remark if a command was refused or may have been.
func EntryText(e *api.Entry) string {
	text, remark := e.Text, ""
	var refused []string
	for _, c := range e.Commands {
		if c.Kind == "requeue" { // a task with --once is not queued again
			text = strings.Replace(text, "requeue "+Text(c.Task), "take back "+Text(c.Task), 1)
		}
		if c.Element != "" {
			text = strings.ReplaceAll(text, Text(c.Task), c.Element) // which has the ID of the whole task
		}
		switch {
		case c.Outcome == "refused":
			refused = append(refused, c.Kind)
		case c.Outcome == "unknown" && c.Kind != "note":
			remark = " (outcome unknown)"
		}
		if c.Kind == "fire" {
			text = regexp.MustCompile(`: due at \d{9,}`).ReplaceAllStringFunc(text, func(due string) string {
				seconds, _ := strconv.ParseInt(strings.TrimPrefix(due, ": due at "), 10, 64) // only digits
				return ": due at " + time.Unix(seconds, 0).Format(time.DateTime)
			})
		}
	}
	switch {
	case len(refused) == 0:
		return text + remark
	case len(refused) == len(e.Commands):
		return text + " (refused)"
	}
	return text + " (refused: " + strings.Join(refused, ", ") + ")"
}
