package systemd

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/problems"
)

var crowd = flag.Int("crowd", 0, "start so many members, which must show no problem")

// falseAlarms prints the lines of a node's log that report a problem, but for those of isLoadNote.
const falseAlarms = "grep -E '^(warning: )?problem ' | grep -vE '^problem (stress|member-stress|node-starved):' || true"

// The batch fills all slots for longer than hb lets a task wait without asking why.
func testHealthyBatch(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, "")
	web1 := s.machines["web1"]
	id := web1.sh("seq 50000 | hb submit --each - -- sh -c 'sleep 0.5' sh {}")
	web1.sh("for i in $(seq 100); do hb submit --exclusive db -- sleep 1; done")
	looks := 0
	for end := time.Now().Add(problems.LongWait + showLimit); time.Now().Before(end); <-time.After(2 * time.Second) {
		for name, m := range s.machines {
			if err := m.showsOnly(symptom{}); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			m.sh("hb check")
			looks++
		}
	}
	web1.want("hb tasks --status running", id)
	for name, m := range s.machines {
		if lines := m.sh(readJournal + " | " + falseAlarms); lines != "" {
			t.Errorf("%s has logged:\n%s", name, lines)
		}
	}
	t.Logf("%-20s looked %d times", "healthy-batch", looks)
}

func TestACrowdThatHasJustStartedShowsNoProblem(t *testing.T) {
	if *crowd == 0 {
		t.Skip("SKIPPED: scripts/soak incidents crowd runs it; a crowd's problems are NOT tested in this run")
	}
	m, began := boot(t), time.Now()
	m.sh("ip link set lo up")
	looks, loadNotes, seed := 0, 0, ""
	look := func(i int) {
		out := m.sh(fmt.Sprintf("curl -fsS --unix-socket /tmp/n%d/hb.sock http://hb/v1/problems", i))
		var list api.Problems
		if err := json.Unmarshal([]byte(out), &list); err != nil {
			t.Fatal(err)
		}
		wrong := slices.DeleteFunc(slices.Clone(list.Problems), isLoadNote)
		looks, loadNotes = looks+1, loadNotes+len(list.Problems)-len(wrong)
		if len(wrong) > 0 {
			t.Errorf("n%d after %.0f s: %+v", i, time.Since(began).Seconds(), problems.Fold(wrong))
		}
	}
	for i := range *crowd {
		m.sh(fmt.Sprintf("hb node --dev --name n%d --data /tmp/n%[1]d --bind 127.0.0.1:%d %s >/tmp/n%[1]d.log 2>&1 &", i, 10000+i, seed))
		seed = "--seed 127.0.0.1:10000"
	}
	for i := range *crowd {
		m.sh(fmt.Sprintf("hb --socket /tmp/n%d/hb.sock wait ready", i))
		look(i)
	}
	m.sh(fmt.Sprintf("hb --socket /tmp/n0/hb.sock wait members=%d", *crowd))
	for end := time.Now().Add(time.Minute); time.Now().Before(end); <-time.After(time.Second / 5) {
		look(looks % *crowd)
	}
	if lines := m.sh("cat /tmp/n*.log | " + falseAlarms); lines != "" {
		t.Errorf("the members have logged %d problems:\n%.4000s", strings.Count(lines, "\n")+1, lines)
	}
	m.sh("hb --socket /tmp/n0/hb.sock check")
	t.Logf("%d members: looked %d times in %.0f s; %d notes about the host's load", *crowd, looks, time.Since(began).Seconds(), loadNotes)
}
