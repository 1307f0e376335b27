package cluster

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"hb/core/api"
)

// remakeCommand finds the command with which hb offers to make lost results again.
var remakeCommand = regexp.MustCompile(`hb (task retry (?:--only [0-9,-]+ )?[0-9a-z]{26})`)

// retry runs a retry that hb must accept, and returns the ID that it prints.
func (r *pipelineRun) retry(args ...string) string {
	id := strings.TrimSpace(r.must(r.member(), args...))
	r.record("", "hb %s prints %s", strings.Join(args, " "), id)
	return id
}

// repair resumes the pipeline in one way, and returns the tasks to wait for.
func (r *pipelineRun) repair(way pipelineRepair) []string {
	r.counts["repairs: "+string(way)]++
	last := len(r.ids) - 1
	switch way {
	case repairLast:
		return []string{r.retry("task", "retry", "--failed", r.ids[last])}
	case repairNewest:
		return []string{r.retry("task", "retry", "--failed", r.newest(last).ID)}
	case repairTwice:
		return r.repairTwice(r.ids[last])
	}
	return r.repairByHand()
}

// repairTwice gives the same command to two nodes at once. The log shows whether a line has then run twice.
func (r *pipelineRun) repairTwice(last string) []string {
	var results [2]result
	var group sync.WaitGroup
	for i, n := range r.members()[:2] {
		group.Go(func() { results[i] = r.hb(n, "task", "retry", "--failed", last, "--timeout", "60s") })
	}
	group.Wait()
	r.record("", "hb task retry --failed %s on two nodes: %+v", last, results)
	var ids []string
	for _, got := range results {
		if got.code == 0 {
			ids = append(ids, strings.TrimSpace(got.out))
		}
	}
	// The slower command may find that the other one has left nothing to do.
	isLate := len(ids) == 1 && results[0].code+results[1].code == 1 && r.show(ids[0]).Status == api.Succeeded
	if len(ids) < 2 && !isLate {
		r.t.Fatalf("two hb task retry --failed at once: got %+v, want an ID from each", results)
	}
	return ids
}

// repairByHand retries each stage that has not succeeded, without waiting in between.
func (r *pipelineRun) repairByHand() []string {
	r.await(r.unended()...)
	r.checkRefusals()
	var ids []string
	for stage := range r.plan.stages {
		task := r.newest(stage)
		if task.Status == api.Succeeded {
			continue
		}
		args := []string{"task", "retry", task.ID}
		if r.hasSuccess(task.ID) {
			args = append(args, "--failed")
		}
		got := r.hb(r.member(), args...)
		r.record("", "hb %s: %+v", strings.Join(args, " "), got)
		if got.code == 0 {
			ids = append(ids, strings.TrimSpace(got.out))
			continue
		}
		// The retry of a source may have failed again already.
		if len(ids) == 0 || r.failedSource(stage) == "" {
			r.t.Fatalf("hb %s: got %+v, want a retry, because no source has failed", strings.Join(args, " "), got)
		}
		break
	}
	return ids
}

// hasSuccess reports whether an element of a task has succeeded.
func (r *pipelineRun) hasSuccess(id string) bool {
	return slices.ContainsFunc(r.show(id).Elements, func(e api.Element) bool { return e.Status == api.Succeeded })
}

// failedSource returns the name of a source of a stage whose newest task has ended without success, or "".
func (r *pipelineRun) failedSource(stage int) string {
	for _, source := range r.plan.stages[stage].from {
		if task := r.newest(source.stage); api.IsFinal(task.Status) && task.Status != api.Succeeded {
			return task.Name
		}
	}
	return ""
}

// checkRefusals retries the stages whose sources have not been repaired yet, which hb must refuse.
func (r *pipelineRun) checkRefusals() {
	for stage := range r.plan.stages {
		source := r.failedSource(stage)
		task := r.newest(stage)
		if source == "" || task.Status != api.Cancelled {
			continue
		}
		r.counts["retries refused"]++
		if got := r.hb(r.member(), "task", "retry", task.ID); got.code == 0 {
			r.t.Fatalf("hb task retry %s of %s: got %+v, want a refusal, because %s has not succeeded", task.ID, task.Name, got, source)
		}
	}
}

// findRemake judges the failures that it has not seen yet. A line may fail only by the plan, or because
// its inputs are lost. It returns the command that the first failure of the second kind names, or "".
func (r *pipelineRun) findRemake() string {
	remake := ""
	for _, row := range r.tasks() {
		if !api.IsFinal(row.Status) || r.judged[row.ID] {
			continue
		}
		r.judged[row.ID] = true
		for _, id := range r.unplannedFailures(row) {
			text := r.must(r.member(), "task", "show", id)
			match := remakeCommand.FindStringSubmatch(failureText(r.show(id)))
			switch {
			case match == nil:
				r.t.Fatalf("%s of %s has failed, though not by the plan, and its error names no retry:\n%s", id, row.Name, text)
			case !r.mayHaveLost:
				r.t.Fatalf("%s of %s has failed for lost files, but no machine has lost any:\n%s", id, row.Name, text)
			case remake == "" && r.epoch[row.ID] == r.counts[remakes]:
				// The advice of a task that is older than the last remake may be out of date.
				remake = match[1]
			}
		}
	}
	return remake
}

// remakes is the key under which a run counts the commands that have made lost results again.
const remakes = "remakes of lost results"

// remake runs a command that hb has named, and waits for all tasks.
func (r *pipelineRun) remake(command string) {
	r.await(r.unended()...)
	r.counts[remakes]++
	r.await(r.retry(strings.Fields(command)...))
}

// unplannedFailures returns the task or its elements, if they have ended badly for another reason than stageScript.
func (r *pipelineRun) unplannedFailures(row api.TaskRow) []string {
	isPlanned := func(status string, exit *int) bool {
		return status == api.Succeeded || status == api.Cancelled || exit != nil && *exit == stageFailure
	}
	if row.Status == api.Succeeded {
		return nil
	}
	task := r.show(row.ID)
	var ids []string
	for _, e := range task.Elements {
		if !isPlanned(e.Status, e.Exit) {
			ids = append(ids, fmt.Sprint(task.ID, ".", e.N))
		}
	}
	if len(task.Elements) == 0 && !isPlanned(task.Status, task.Exit) {
		ids = append(ids, task.ID)
	}
	return ids
}

// failureText returns all that a task says about its end.
func failureText(task api.Task) string {
	texts := []*string{task.Reason}
	if task.Result != nil {
		texts = append(texts, task.Result.Error)
	}
	var all []string
	for _, text := range texts {
		if text != nil {
			all = append(all, *text)
		}
	}
	return strings.Join(all, "\n")
}
