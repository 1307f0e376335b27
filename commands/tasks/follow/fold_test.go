package follow

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/consensus/ledger/directory"
)

func TestEqualTextsStandOnceBehindNamesThatLeaveRoomForThem(t *testing.T) {
	texts := map[string]string{"db1": "6.2"}
	for i := range 200 {
		texts[fmt.Sprintf("web%03d", i+1)] = "6.1"
		texts[fmt.Sprintf("%03d.example.com", i+1)] = "6.3"
	}
	for width, want := range map[int][]string{
		0:  {"db1 6.2", "web[001-200] (200) 6.1"},
		80: {"001.example.com,002.example.com,… (200) 6.3", "db1 6.2", "web[001-200] (200) 6.1"},
	} {
		var got []string
		for _, g := range foldTexts(texts, width) {
			got = append(got, g.head+" "+g.text)
		}
		if width == 0 {
			if len(got[0]) < 200*len("001.example.com,") {
				t.Errorf("a pipe gets only %s", got[0])
			}
			got = got[1:]
		}
		if !slices.Equal(got, want) {
			t.Errorf("at %d columns: %q, not %q", width, got, want)
		}
	}
}

func TestHowLongSeveralMembersAreDown(t *testing.T) {
	task := &api.Task{}
	for name, ago := range map[string]time.Duration{"a": 5 * time.Minute, "b": 5 * time.Minute, "c": 3 * time.Hour} {
		since := time.Now().Add(-ago - time.Second)
		task.Missing = append(task.Missing, api.Missing{Node: name, Why: directory.Down, Since: &since})
	}
	task.Missing = append(task.Missing, api.Missing{Node: "d", Why: "drained"})
	for _, c := range []struct {
		nodes []string
		want  string
	}{{[]string{"a", "b"}, " 5 min"}, {[]string{"a", "c", "d"}, " 5 min to 3 h"}, {[]string{"d"}, ""}} {
		if got := downFor(task, c.nodes...); got != c.want {
			t.Errorf("%v: %q, not %q", c.nodes, got, c.want)
		}
	}
}
