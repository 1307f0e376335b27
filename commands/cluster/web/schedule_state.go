package web

import (
	"slices"
	"strings"
	"time"

	"hb/commands/tasks/schedule"
	"hb/core/api"
	"hb/core/problems"
)

// scheduleState is how a schedule fares, by the rules of hb status.
type scheduleState struct {
	// Trouble names its first problem in a word, such as failed or overdue. It is empty if all is well.
	Trouble string `json:"trouble"`
	// Blamed is the run that has failed, which need not be the last. It is empty if no run is to blame.
	Blamed string `json:"blamed"`
	// Open reports whether its last run has yet to end.
	Open bool `json:"open"`
}

func stateOf(sc *api.Schedule) scheduleState {
	list, blamed := problems.OfSchedule(sc, time.Now())
	state := scheduleState{Blamed: blamed, Open: problems.HasOpenTask(sc)}
	first := slices.IndexFunc(list, func(p api.Problem) bool { return p.Severity != api.Note })
	if first >= 0 {
		state.Trouble = strings.TrimPrefix(list[first].Code, "schedule-")
	}
	return state
}

// troublesOf describes each failure of a schedule as hb schedule show does, and its other problems as
// hb status does.
func troublesOf(sc *api.Schedule) []string {
	troubles := []string{}
	for _, p := range sc.Problems {
		if text := schedule.ProblemText(p); text != "" {
			troubles = append(troubles, text)
		}
	}
	hasFailures := len(troubles) > 0
	list, _ := problems.OfSchedule(sc, time.Now())
	for _, p := range list {
		if p.Code != "schedule-failed" || !hasFailures {
			troubles = append(troubles, p.Text())
		}
	}
	return troubles
}
