package sim

import (
	"strings"
	"testing"
	"time"

	"hb/core/node"
)

// A rack that loses its power is found dead machine by machine, within 13 to 26 seconds, by chance:
// each line tells of some seconds.
func TestARackThatFailsIsAFewLinesInEachLog(t *testing.T) {
	const all, rack, few = 60, 25, 4
	w := startCluster(t, 4711, all)
	var dark []int
	for i, voters := all-1, 0; len(dark) < rack; i-- {
		if w.votes(i) {
			if voters++; voters > 1 {
				continue // without a quorum nobody is agreed down
			}
		}
		dark = append(dark, i)
	}
	w.PowerCut(dark...)
	reach(t, w, time.Minute, node.Condition{Kind: "members", N: all - rack})
	pass(t, w, 30*time.Second) // who does not vote reads the log now and then
	for _, h := range w.hosts {
		if !h.up() {
			continue
		}
		var down []string
		for _, line := range h.lines {
			if strings.HasPrefix(line, "agreed-down") {
				down = append(down, line)
			}
		}
		if len(down) == 0 || len(down) > few {
			t.Errorf("%s has logged %d lines of %d machines: %q", h.name, len(down), rack, down)
		}
	}
}
