package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestEveryHarmlessLevelBugStillHasItsPlace(t *testing.T) {
	bugs, err := findLevelBugs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	for name := range harmlessLevelBugs {
		if !slices.ContainsFunc(bugs, func(b levelBug) bool { return b.name == name }) {
			t.Errorf("the ledger has no comparison %q", name)
		}
	}
}

func TestEachComparisonWithALevelIsABug(t *testing.T) {
	const source = `package p
func f() bool { return s.level < core.FeaturesA || core.FeaturesA <= old || row >= uint32(core.FeaturesB) || g(core.FeaturesC) }`
	file := filepath.Join(t.TempDir(), "p.go")
	if err := os.WriteFile(file, []byte(source), 0o644); err != nil {
		t.Fatal(err)
	}
	bugs, err := levelBugsIn(file, "p.go")
	var got []string
	for _, b := range bugs {
		got = append(got, b.name+" "+source[b.start:b.end])
	}
	want := []string{"level: p.go f FeaturesA s.level", "level: p.go f FeaturesA#2 old", "level: p.go f FeaturesB row"}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the bugs are %q (%v), want %q", got, err, want)
	}
}

func TestOnlyAFailedCheckCatchesALevelBug(t *testing.T) {
	for _, c := range []struct {
		failure string
		reason  string
		ok      bool
	}{
		{"--- FAIL: TestPause", "", true},
		{"--- FAIL: TestPause", "it changes nothing", false},
		{"", "", false},
		{"", "it changes nothing", true},
		{"panic: test timed out after 5m0s", "", false},
		{"signal: killed", "", false},
	} {
		if verdict, ok := levelVerdict(c.failure, c.reason); ok != c.ok {
			t.Errorf("%+v: got %q, %v", c, verdict, ok)
		}
	}
}
