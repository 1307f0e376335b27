package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"hb/core/api"
	"hb/core/client"
	"hb/netutil/nettest"
)

// compareEvents fails the test if a running member lacks an event of the log that another has,
// unless it reports a gap for that time.
func (c *cluster) compareEvents() {
	c.t.Helper()
	running := slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n.Cmd == nil })
	var end uint64
	nettest.Eventually(c.t, "a note is written", func() bool {
		note, err := running[0].client().Append(c.t.Context(), []byte("events"))
		if err == nil {
			end, err = strconv.ParseUint(note.Index, 10, 64)
		}
		return err == nil
	})
	all, has, gaps := map[string]api.Event{}, map[*node]map[string]bool{}, map[*node][]api.Event{}
	for _, n := range running {
		c.must(n, "wait", fmt.Sprint("applied=", end), "--timeout", "120s")
		has[n] = map[string]bool{}
		err := n.client().Events(c.t.Context(), client.EventQuery{Since: "0"}, func(e *api.Event, _ client.Place) error {
			if e.Kind == "gap" {
				gaps[n] = append(gaps[n], *e)
			}
			if e.Index == nil {
				return nil
			}
			index, err := strconv.ParseUint(*e.Index, 10, 64)
			key := fmt.Sprint(index, " ", e.Kind, " ", e.Subject)
			if index < end {
				all[key], has[n][key] = *e, true
			}
			return err
		})
		if err != nil {
			c.t.Fatalf("the events of %s: %v", n.Name, err)
		}
	}
	if len(all) == 0 {
		c.t.Error("no member has an event of the log")
	}
	for _, n := range running {
		var lacks []string
		for key, e := range all {
			if !has[n][key] && !slices.ContainsFunc(gaps[n], func(gap api.Event) bool { return covers(gap, e) }) {
				lacks = append(lacks, key)
			}
		}
		if len(lacks) > 0 {
			c.t.Errorf("%s lacks %d of %d events, such as %q; its gaps are %+v", n.Name, len(lacks), len(all), lacks[0], gaps[n])
		}
	}
}

func covers(gap, e api.Event) bool {
	return !e.Time.After(gap.Time) && (gap.MissingSince == nil || !e.Time.Before(*gap.MissingSince))
}

func TestAMemberThatRejoinsSaysWhichEventsItLacks(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 3)
	c.startAll()
	first, last := c.nodes[0], c.nodes[2]
	c.must(first, "wait", "ready", "voters=3", "--timeout", "90s")
	c.must(first, "run", "--array", "1-20", "--", "true")
	c.snapshotLog(first)
	c.snapshotLog(first)
	c.must(last, "tag", "after=snapshot")
	c.compareEvents()
	c.halt(last)
	if r := c.offline("recover", "--rejoin", "--yes", "--data", last.Data()); r.code != 0 {
		t.Fatalf("hb recover exits %d: %s", r.code, r.err)
	}
	c.start(last)
	c.recovered()
	c.compareEvents()
}
