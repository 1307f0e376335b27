package top

import (
	"context"
	"slices"

	"hb/core/api"
	"hb/core/client"
)

const (
	// runningSearched is the number of running tasks that are searched for lists.
	runningSearched = 2000
	// runningShown, waitingShown and endedShown are how many tasks of each kind are shown.
	runningShown = 30
	waitingShown = 5
	endedShown   = 5
	// recentSearched is the number of recent tasks that are searched for waiting and ended ones.
	recentSearched = 30
	// linesShown is how many running elements of a list are shown.
	linesShown = 8
	// mostFailed is the number of failed elements above which the running ones are not fetched. The
	// node sends all failed elements first.
	mostFailed = 1000
)

// tasks is what the view knows of the cluster's work.
type tasks struct {
	running []api.TaskRow            // oldest first
	lists   []api.TaskRow            // the running tasks with elements, oldest first
	lines   map[string][]api.Element // the running elements of the first lists, by ID
	others  []api.TaskRow            // waiting tasks and then ended ones, each newest first
}

// fetchTasks asks for the tasks. It leaves out what the node does not answer.
func fetchTasks(ctx context.Context, cl *client.Client) tasks {
	var running, recent []api.TaskRow
	q := client.TaskQuery{Newest: runningSearched, Status: []string{api.Running, api.Assigned, api.Cancelling}, Details: true}
	if page, err := cl.TaskPage(ctx, q); err == nil {
		running = page.Tasks
	}
	if page, err := cl.TaskPage(ctx, client.TaskQuery{Newest: recentSearched, Details: true}); err == nil {
		recent = page.Tasks
	}
	found := sortTasks(running, recent)
	for _, list := range found.lists[:min(len(found.lists), listsShown)] {
		if list.Progress.Total < 2 || list.Progress.Failed > mostFailed {
			continue
		}
		if t, err := cl.TaskWithElements(ctx, list.ID, int(list.Progress.Failed)+linesShown, ""); err == nil {
			lines := slices.DeleteFunc(t.Elements, func(e api.Element) bool { return !isActive(e.Status) })
			found.lines[list.ID] = lines[:min(len(lines), linesShown)]
		}
	}
	return found
}

// sortTasks chooses what to show of the running and the recent tasks, which are both oldest first.
func sortTasks(running, recent []api.TaskRow) tasks {
	found := tasks{running: running[:min(len(running), runningShown)], lines: map[string][]api.Element{}}
	for _, t := range running {
		if t.Progress != nil {
			found.lists = append(found.lists, t)
		}
	}
	var waiting, ended []api.TaskRow
	for _, t := range slices.Backward(recent) {
		switch {
		case slices.ContainsFunc(found.running, func(r api.TaskRow) bool { return r.ID == t.ID }): // it may have ended since
		case api.IsFinal(t.Status):
			ended = append(ended, t)
		case !isActive(t.Status):
			waiting = append(waiting, t)
		}
	}
	found.others = slices.Concat(waiting[:min(len(waiting), waitingShown)], ended[:min(len(ended), endedShown)])
	return found
}

// isActive reports whether a task or an element with this status has a machine, and has not ended.
func isActive(status string) bool {
	return status == api.Running || status == api.Assigned || status == api.Cancelling
}
