package tasks

import (
	"fmt"
	"strings"

	"hb/core/api"
)

// addUsage adds the lines of hb task show about processor time and memory.
func addUsage(t *api.Task, add func(label, value string)) {
	r, memory := t.Result, "-"
	if r.MaxRSS != nil {
		memory = fmt.Sprintf("%.1f MiB", float64(*r.MaxRSS)/(1<<20))
	}
	add("cpu", fmt.Sprintf("%.3fs", r.CPU))
	add("memory", memory)
	var notes []string
	if len(t.Elements) > 0 {
		notes = append(notes, "cpu of all elements, memory of the largest")
	}
	if r.CPU > 0 && !r.CPUComplete {
		notes = append(notes, "cpu may lack detached processes")
	}
	if r.MaxRSS != nil && !r.MemoryComplete {
		notes = append(notes, "memory is that of the largest process")
	}
	add("measured", strings.Join(notes, "; "))
}
