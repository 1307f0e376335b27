package render

import (
	"cmp"
	"fmt"
	"slices"

	"hb/core/api"
)

// StateMachines returns a row for each of the first ten state machines: those with a warning, and
// then the largest.
func StateMachines(list []api.StateMachine) (rows [][2]string) {
	const most = 10
	list = slices.SortedStableFunc(slices.Values(list), func(a, b api.StateMachine) int {
		return cmp.Or(min(len(b.Warning), 1)-min(len(a.Warning), 1), b.CheckpointBytes+b.CommandBytes-a.CheckpointBytes-a.CommandBytes)
	})
	for _, m := range list[:min(most, len(list))] {
		text := fmt.Sprintf("%s of %s: checkpoint %s, commands %s", m.Name, Text(m.By), Size(int64(m.CheckpointBytes)), Size(int64(m.CommandBytes)))
		if m.Version > 0 {
			text += fmt.Sprint(", version ", m.Version)
		}
		rows = append(rows, [2]string{"state machine", text})
	}
	if len(list) > most {
		rows = append(rows, [2]string{"state machine", fmt.Sprintf("%d more; --json lists all", len(list)-most)})
	}
	return rows
}
