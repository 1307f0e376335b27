package render

import (
	"fmt"
	"time"

	"hb/core/api"
)

// longMachines is the length above which a list of machines is counted instead.
const longMachines = 16

// TaskMachines returns the machine of a task or, if it is for several, their names or their number.
func TaskMachines(t *api.TaskRow) string {
	if t.Machines == "" || t.Progress == nil {
		return Text(t.Node)
	}
	if t.Machines == api.AllMachines || len(t.Machines) > longMachines && t.Progress.Total > 1 {
		return Plural(int(t.Progress.Total), "node")
	}
	return t.Machines
}

// TaskProgress returns how far a task with several elements is, like "120/300, 5 failed". It
// returns "" for other tasks.
func TaskProgress(t *api.TaskRow) string {
	p := t.Progress
	if p == nil || p.Total < 2 {
		return ""
	}
	if p.Failed == 0 {
		return fmt.Sprintf("%d/%d", p.Done, p.Total)
	}
	return fmt.Sprintf("%d/%d, %d failed", p.Done, p.Total, p.Failed)
}

// TaskTime returns for how long a task ran or has been running, in at most six characters. It
// returns "" if that is unknown.
func TaskTime(t *api.TaskRow, now time.Time) string {
	d := time.Duration(t.Took * float64(time.Second))
	switch {
	case t.Started != nil:
		d = max(0, now.Sub(*t.Started))
	case d == 0:
		return ""
	}
	const day = 24 * time.Hour
	switch {
	case d < time.Second:
		return fmt.Sprintf("%dms", d/time.Millisecond)
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm%02ds", d/time.Minute, d%time.Minute/time.Second)
	case d < day:
		return fmt.Sprintf("%dh%02dm", d/time.Hour, d%time.Hour/time.Minute)
	case d < 100*day:
		return fmt.Sprintf("%dd%02dh", d/day, d%day/time.Hour)
	}
	return fmt.Sprintf("%dd", d/day)
}

// ShortTime formats t in the local zone without the year and the seconds, or without the time of
// day if t is more than half a year from now.
func ShortTime(t, now time.Time) string {
	if now.Sub(t).Abs() > 183*24*time.Hour {
		return t.Local().Format(time.DateOnly)
	}
	return t.Local().Format("01-02 15:04")
}
