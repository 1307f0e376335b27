package balance

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
)

const limitsSource = "../../../testdata/commands/limits.md"

// promises returns the phrases of hb-limits(7) that must have the judge's figures.
func promises() []string {
	span := core.FormatDuration
	return []string{
		fmt.Sprintf("Add %s to each time", span(slack)),
		fmt.Sprintf("for %s for each level of priority", span(priorityHeadStart)),
		fmt.Sprintf("submitted up to %s later", span(lengthHeadStart)),
		fmt.Sprintf("stop overtaking it within %s", span(emptyAllowed)),
		fmt.Sprintf("overtaken %d times, or %d times with", overtakesAllowed, overtakesWithKey),
		fmt.Sprintf("within %s, or %s at high priority, plus %d times the run time", span(overtakenWait), span(overtakenWaitHigh), overtakerRuns),
		fmt.Sprintf("is %d times as long for each", waitGrowth),
		fmt.Sprintf("overtaken once starts within %d times the run time", overtakerRuns),
		fmt.Sprintf("gets a task within %s", span(emptyAllowed)),
		fmt.Sprintf("enough on another | %s;", span(roomierWait)),
		fmt.Sprintf("at most %d members are kept", maxKept),
		fmt.Sprintf("| %s, plus %d times as long as the larger task had waited, plus %d times the", span(keptInVain), keptWaits, keptRuns),
		fmt.Sprintf("lacked room for such files within the last %s", span(fullWithin)),
		fmt.Sprintf("at the latest after %d times that time; under one leader, a line moves at most %d times", moveAfterRuns, maxMoves),
	}
}

func TestTheJudgeHasTheFiguresOfTheManual(t *testing.T) {
	source, err := os.ReadFile(limitsSource)
	if err != nil {
		t.Fatal(err)
	}
	page := string(source)
	for _, promise := range promises() {
		if n := strings.Count(page, promise); n != 1 {
			t.Errorf("%s has %q %d times, want once", limitsSource, promise, n)
		}
		page = strings.ReplaceAll(page, promise, "")
	}
	_, section, _ := strings.Cut(page, "# TASKS THAT WAIT\n")
	section, _, _ = strings.Cut(section, "\n# ")
	unjudged := regexp.MustCompile(`[ |][0-9]+|\{\{time dispatch\.\w+`)
	if got := unjudged.FindAllString(section, -1); len(got) > 0 {
		t.Errorf("TASKS THAT WAIT has the figures %q, want only those of the judge, and no time of the dispatcher", got)
	}
}

// sceneJob returns a single task that is submitted after so many seconds.
func sceneJob(name string, seconds int, work time.Duration, need demand) siteJob {
	return siteJob{at: time.Duration(seconds) * time.Second, user: "ann", name: name, need: need, on: anywhere, lines: []siteLine{{work: work}}}
}

// sceneList returns a list of four short lines.
func sceneList(seconds int, need demand) siteJob {
	list := sceneJob("list", seconds, time.Second, need)
	list.isList = true
	list.lines = slices.Repeat(list.lines, 4)
	return list
}

// playScene has the judge watch the jobs on one machine with eight slots and a GPU.
func playScene(t *testing.T, jobs ...siteJob) {
	t.Helper()
	s := &Site{
		machines: []siteMachine{{slots: 8, speed: 1, gpus: 1, memory: 16 * gib, disk: siteDisk{size: largeDisk}}},
		links:    []float64{localRate},
		jobs:     jobs,
	}
	for _, f := range s.Run(nil).Findings {
		t.Errorf("got the finding %q, want none: %s", f.Rule, f.Detail)
	}
}

func TestNoSlotStaysEmptyForATaskThatWaitsBehindAService(t *testing.T) {
	tests := []struct {
		name                  string
		service, large, small demand
	}{
		{"it needs all processors", demand{}, demand{cpus: 8}, demand{}},
		{"it needs the same GPU", demand{cpus: 4, gpus: 1}, demand{cpus: 4, gpus: 1}, demand{}},
		{"it needs the same memory", demand{memory: 10 * gib}, demand{memory: 10 * gib}, demand{memory: 50 * mib}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			playScene(t,
				sceneJob("service", 3, endless, test.service),
				sceneJob("large", 5, endless, test.large),
				sceneJob("short", 7, time.Second, test.small),
				sceneList(80, test.small),
			)
		})
	}
}

func TestAMachineIsReleasedIfAServiceHasOvertakenTheLargeTask(t *testing.T) {
	playScene(t,
		sceneJob("older", 3, 20*time.Second, demand{}),
		sceneJob("large", 5, time.Second, demand{cpus: 8}),
		sceneJob("service", 7, endless, demand{}),
		sceneList(80, demand{}),
	)
}
