package maintain

import (
	"fmt"
	"io"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
)

// namedTasks is how many tasks a warning names.
const namedTasks = 100

// listLost prints a line for each task whose results are lost, if they are too many for the warning.
func listLost(stderr io.Writer, d *api.Departure) {
	if d == nil || d.Results == nil || len(d.Results.Tasks) <= namedTasks {
		return
	}
	for _, task := range d.Results.Tasks {
		fmt.Fprintln(stderr, "hb: lost: "+render.Safe(task))
	}
}

// warnOfResults names the results that no other machine has. The format has a %s for their tasks.
// Like an error, the warning is printed despite --quiet.
func warnOfResults(c *call.Call, d *api.Departure, format string) {
	if d == nil || d.Results == nil {
		return
	}
	set := d.Results
	text := fmt.Sprintf(format, set.Names(namedTasks))
	if set.Count == 0 {
		text = "it is not known yet whether results were only on that machine; hb status will report a loss"
	}
	if set.Away {
		text += ", unless a member that does not answer has them"
	}
	if set.Why != "" {
		text += " (" + set.Why + ")"
	}
	fmt.Fprintln(c.Stderr, "hb: "+render.Safe(text))
}
