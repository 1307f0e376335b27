package main

import (
	"strings"
	"testing"
)

func parsed(outputs ...string) result {
	r := result{hashes: map[string][]string{}}
	for _, out := range outputs {
		r.parse(out)
	}
	return r
}

func TestReport(t *testing.T) {
	const (
		tests = "=== RUN   TestA\nsim-hash 01 seed 7\nsim-hash 02 seed 8\n=== RUN   TestB/x\nsim-hash 03 seed 7\n"
		seeds = "sim-hash 04 seed 1\nsim-hash 05 seed 2\n"
	)
	for _, c := range []struct {
		name, tests, seeds string
		same               bool
		want               string
	}{
		{"equal", tests, seeds, true, "4 seeds and scenarios of REV: 0 differ, 0 fail; 0 are new"},
		{"cases in another order", strings.NewReplacer("01 seed 7", "02 seed 8", "02 seed 8", "01 seed 7").Replace(tests), seeds, true, "0 differ"},
		{"a new test", tests + "=== RUN   TestC\nsim-hash 09 seed 1\n", seeds, true, "1 are new"},
		{"another hash in a test", strings.Replace(tests, "03", "09", 1), seeds, false, "differs  TestB\n"},
		{"another hash of a seed", tests, strings.Replace(seeds, "05", "09", 1), false, "differs  2\n"},
		{"a seed that did not run", tests, "sim-hash 04 seed 1\n", false, "missing  2\n"},
		{"a failed test", tests + "    --- FAIL: TestB/x (0.1s)\n", seeds, false, "fails    TestB/x\n"},
		{"a failed seed", tests, seeds + "seed 2 at 3s: one leader a term\n", false, "fails    2\n"},
	} {
		var out strings.Builder
		same := report(&out, "REV", parsed(tests, seeds), parsed(c.tests, c.seeds))
		if same != c.same || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: same = %t, want %t and %q in:\n%s", c.name, same, c.same, c.want, &out)
		}
	}
}

func TestTracesAreComparedByHash(t *testing.T) {
	before := []string{"01 tick", "02 keys.Get", "03 reply"}
	for _, c := range []struct {
		after []string
		same  bool
		want  string
	}{
		{[]string{"01 tick", "02 keys.Get", "03 reply"}, true, "all 3 lines are the same"},
		{[]string{"01 tick", "09 frame", "08 reply"}, false, "  tick\n- keys.Get\n+ frame\nthe traces differ from line 2 on"},
		{before[:2], false, "- reply\n+ (the trace has ended)"},
	} {
		var out strings.Builder
		if same := reportFirstDifference(&out, before, c.after); same != c.same || !strings.Contains(out.String(), c.want) {
			t.Errorf("%q: same = %t, want %t and %q in:\n%s", c.after, same, c.same, c.want, &out)
		}
	}
}
