package render

import (
	"strconv"
	"strings"
	"testing"

	"hb/core/api"
)

func TestBriefKeepsTheOrderOfEventsThatShareATime(t *testing.T) {
	var events []api.Event
	for i, word := range strings.Fields("lock-acquired health:degraded member-dead lock-lost lock-acquired health:no-quorum health:degraded health:healthy") {
		kind, detail, _ := strings.Cut(word, ":")
		events = append(events, api.Event{Cursor: strconv.Itoa(i), Kind: kind, Detail: detail})
	}
	got := ""
	for _, e := range Brief(events) {
		got += e.Cursor
	}
	if got != "03456" {
		t.Errorf("kept %s", got)
	}
}
