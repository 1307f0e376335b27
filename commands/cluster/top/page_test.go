package top

import (
	"strings"
	"testing"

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
