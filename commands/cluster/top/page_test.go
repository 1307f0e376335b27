package top

import (
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"hb/core/api"
)

func TestWhoIsDeadOrHasLeftHasNeitherStressNorLag(t *testing.T) {
	stress, applied := 500, "3"
	v := &View{status: &api.Status{}}
	for status, has := range map[string]bool{"alive": true, "suspect": true, "dead": false, "left": false} {
		m := api.Member{Status: status, Stress: &stress, Applied: &applied}
		if got := strings.TrimSpace(v.stress(m)) != "-"; got != has {
			t.Errorf("%s: stress %q", status, v.stress(m))
		}
		if got := v.lag(m) != ""; got != has {
			t.Errorf("%s: lag %q", status, v.lag(m))
		}
	}
}

func TestSchedulesDoNotCrowdOutOtherEvents(t *testing.T) {
	v := &View{}
	v.addEvent(&api.Event{Kind: "agreed-down", Subject: "web1"})
	for range 3 * eventsShown {
		v.addEvent(&api.Event{Kind: "schedule-fired", Subject: "often"})
		v.addEvent(&api.Event{Kind: "schedule-skipped", Subject: "slow"})
	}
	v.addEvent(&api.Event{Kind: "schedule-fired", Subject: "newest"})
	got := v.tail()[1:]
	if len(got) != 3 || !strings.Contains(got[0], "web1") || !strings.Contains(got[2], "newest") {
		t.Errorf("%d lines, the first is %q", len(got), got[0])
	}
}

func TestWhatRunsComesFirstOnASmallScreen(t *testing.T) {
	now := time.Now()
	list := api.TaskRow{ID: "list", Name: "resize", Status: api.Running, Started: new(now.Add(-90 * time.Second)), Progress: &api.Progress{Total: 40, Done: 9}}
	var recent []api.TaskRow
	for i := range recentSearched {
		recent = append(recent, api.TaskRow{ID: strconv.Itoa(i), Name: "over", Status: api.Succeeded})
	}
	v := &View{at: now, status: &api.Status{}, selected: -1, members: make([]api.Member, 3), tasks: sortTasks([]api.TaskRow{list}, recent)}
	v.tasks.lines["list"] = []api.Element{{N: 10, Node: new("web2"), Item: new("img10.png")}}
	for range eventsShown {
		v.addEvent(&api.Event{Kind: "schedule-set", Subject: "nightly"})
	}
	for height, wantEnded := range map[int]int{24: 0, 100: endedShown} {
		lines, err := v.Page().Lines(80, height, false)
		if err != nil {
			t.Fatal(err)
		}
		got := strings.Join(lines, "\n")
		first := regexp.MustCompile(`RECENT TASKS\n +1m30s +running +- +\(9/40\) resize\n +web2 +#10 img10.png\n(?s:.*)RECENT EVENTS`)
		if !first.MatchString(got) || strings.Count(got, " over") != wantEnded {
			t.Errorf("at %d lines, want the list and its line, %d ended tasks, and events; got\n%s", height, wantEnded, got)
		}
	}
}
