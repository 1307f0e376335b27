package cluster

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// A stageEvent is one line of a stageHome's log. The commands write begin, fail and done. The test
// adds loss before a machine loses its power, and present when it has fetched the results of a line.
type stageEvent struct {
	what string
	stageLine
	machine string
	task    string // the ID of the task or the element, which all its attempts share
	digest  string // of the files in the directory at the start
}

func parseStageEvents(t testing.TB, log string) []stageEvent {
	var events []stageEvent
	for text := range strings.Lines(log) {
		if !strings.HasSuffix(text, "\n") {
			break // A command is still writing it.
		}
		var e stageEvent
		if _, err := fmt.Sscan(text, &e.what, &e.stage, &e.line, &e.machine, &e.task, &e.digest); err != nil {
			t.Fatalf("the commands have logged %q: %v", text, err)
		}
		events = append(events, e)
	}
	return events
}

func (h stageHome) log() string {
	log, err := os.ReadFile(h.path("log"))
	if err != nil {
		h.t.Fatal(err)
	}
	return string(log)
}

func (h stageHome) events() []stageEvent { return parseStageEvents(h.t, h.log()) }

// note adds an event of the test to the log.
func (h stageHome) note(what string, line stageLine, machine string) {
	log, err := os.OpenFile(h.path("log"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		h.t.Fatal(err)
	}
	defer log.Close()
	if _, err := fmt.Fprintln(log, what, line.stage, line.line, machine, "-", "-"); err != nil {
		h.t.Fatal(err)
	}
}

// noteLoss logs that the results on a machine may be lost from now on.
func (h stageHome) noteLoss(machine string) { h.note("loss", stageLine{stage: "-"}, machine) }

// needlessRepeats describes the runs of lines whose results another task had made, and that were still there.
//
// Further attempts of the same task are no retries: hb starts them when it has not heard of a result.
// Results may be lost once their machine has lost its power, unless they could be fetched after that.
func needlessRepeats(events []stageEvent) []string {
	var found []string
	made := map[stageLine]stageEvent{} // the last success of each line
	mayBeLost := map[stageLine]bool{}
	for _, e := range events {
		switch e.what {
		case "loss":
			for line, success := range made {
				mayBeLost[line] = mayBeLost[line] || success.machine == e.machine
			}
		case "present":
			mayBeLost[e.stageLine] = false
		case "begin", "done":
			// Two retries that run side by side both begin before either is done.
			success, ok := made[e.stageLine]
			if ok && success.task != e.task && !mayBeLost[e.stageLine] {
				found = append(found, fmt.Sprintf("%s has repeated %v, whose results %s had made on %s", e.task, e.stageLine, success.task, success.machine))
			}
			if e.what == "done" {
				made[e.stageLine] = e
				mayBeLost[e.stageLine] = false
			}
		}
	}
	return slices.Compact(found)
}

// earlyStarts describes the runs that have begun before all lines of their sources had succeeded.
func earlyStarts(plan pipelinePlan, events []stageEvent) []string {
	var found []string
	done := map[stageLine]bool{}
	for _, e := range events {
		if e.what == "done" {
			done[e.stageLine] = true
		}
		if e.what != "begin" {
			continue
		}
		for _, source := range plan.stages[e.stage[0]-'a'].from {
			for _, n := range plan.lines(source.stage) {
				if needed := (stageLine{plan.stages[source.stage].name, n}); !done[needed] {
					found = append(found, fmt.Sprintf("%v has begun as %s before %v was done", e.stageLine, e.task, needed))
				}
			}
		}
	}
	return found
}

// wrongInputs describes the first run that has begun with other files than in the local run.
// The later ones may only have inherited the difference.
func wrongInputs(home stageHome, local *localPipeline) []string {
	for _, e := range home.events() {
		if want := local.digests[e.stageLine]; e.what == "begin" && e.digest != want {
			const format = "%v has begun as %s on %s with the files\n%swant\n%s"
			return []string{fmt.Sprintf(format, e.stageLine, e.task, e.machine, home.inputs(e.digest), local.home.inputs(want))}
		}
	}
	return nil
}

func TestThePipelineJudgeExcusesOnlyRepeatsOfLostResults(t *testing.T) {
	const (
		first   = "begin a 1 n1 A.1 -\ndone a 1 n1 A.1 -\n"
		retry   = "begin a 1 n2 B.1 -\ndone a 1 n2 B.1 -\n"
		loss    = "loss - 0 n1 - -\n"
		present = "present a 1 - - -\n"
	)
	for _, c := range []struct {
		name, log string
		want      int
	}{
		{"a retry of a success", first + retry, 1},
		{"a retry of a failure", "begin a 1 n1 A.1 -\nfail a 1 n1 A.1 -\n" + retry, 0},
		{"a second attempt", first + first, 0},
		{"two retries at once", "begin a 1 n1 A.1 -\n" + retry + "done a 1 n1 A.1 -\n", 1},
		{"lost results", first + loss + retry, 0},
		{"the loss of another machine", first + "loss - 0 n3 - -\n" + retry, 1},
		{"a loss before the run", loss + first + retry, 1},
		{"results that have survived", first + loss + present + retry, 1},
		{"two retries for one loss", first + loss + retry + "begin a 1 n3 C.1 -\n", 1},
	} {
		if got := needlessRepeats(parseStageEvents(t, c.log)); len(got) != c.want {
			t.Errorf("%s: the judge finds %q, want %d repeats", c.name, got, c.want)
		}
	}
}
