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

// noteOtherFiles names the tasks whose files have not all been handed over. It ignores --quiet.
func noteOtherFiles(stderr io.Writer, d *api.Departure) {
	if d == nil || d.OtherFiles == nil {
		return
	}
	set := d.OtherFiles
	if set.Count > 0 {
		fmt.Fprintln(stderr, "hb: files that --fetch did not name stay behind on this machine, for "+render.Safe(set.Names(namedTasks)))
	}
	if len(set.Tasks) > namedTasks {
		for _, task := range set.Tasks {
			fmt.Fprintln(stderr, "hb: files stay behind: "+render.Safe(task))
		}
	}
	if set.Why != "" {
		fmt.Fprintln(stderr, "hb: not all tasks are known whose files stay behind: "+render.Safe(set.Why))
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
	switch {
	case set.Count > 0:
	case c.Command.Name == "leave": // the reason names sent files, whose loss nobody reports later
		text = "files may be lost to the cluster"
	default:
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
