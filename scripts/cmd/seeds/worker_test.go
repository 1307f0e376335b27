package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/core/machinekit/mark"
	"hb/scripts/simrun"
)

func TestAWorkerJudgesTheSeedsItIsGiven(t *testing.T) {
	for _, seed := range []uint64{5, 6} {
		var out strings.Builder
		if code := work(settings{seed: seed, nodes: 3, time: 10 * time.Second}, &out); code != 0 {
			t.Fatalf("exit %d", code)
		}
		v := verdictOf(simrun.Result{Output: out.String()})
		if v.Seed != seed || v.Failure != "" || v.Report.Tasks == 0 || v.Spent <= 0 {
			t.Fatalf("%+v", v)
		}
	}
}

func TestASeedWithoutAVerdictFails(t *testing.T) {
	for _, r := range []simrun.Result{{}, {Output: `{"Seed":2}`, Err: errors.New("killed")}} {
		r.Name = "2"
		if got := verdictOf(r).Failure; !strings.Contains(got, "seed 2: its process died") {
			t.Errorf("got %q for %+v, want that its process died", got, r)
		}
	}
}

func TestAFailedSeedFailsTheWhole(t *testing.T) {
	s := settings{seeds: 2, nodes: 5, time: time.Minute, jobs: 1}
	well, ill := total{settings: s, begin: time.Now()}, total{settings: s, begin: time.Now()}
	well.add(verdict{Seed: 1, Spent: time.Second})
	ill.add(verdict{Seed: 1, Spent: time.Second})
	ill.add(verdict{Seed: 2, Spent: time.Second, Failure: "seed 2: no"})
	if well.close() != 0 || ill.close() != 1 || ill.rate() != "60 × real time a core" {
		t.Fatalf("%+v, %+v", well, ill)
	}
}

func TestAMarkThatAllSeedsMissFailsTheWhole(t *testing.T) {
	var all total
	v := verdict{Seed: 1}
	for m := range mark.Count - 1 {
		v.Report.Marks.Hit(m)
	}
	for range seedsForAllMarks {
		all.add(v)
	}
	if all.close() != 1 {
		t.Error("a mark was missed without a failure")
	}
	v.Report.Marks.Hit(mark.Count - 1)
	if all.add(v); all.close() != 0 {
		t.Error("a failure, though every mark was reached")
	}
}

func TestSeedsStopAfterEnoughFailures(t *testing.T) {
	// Seed 1 fails, and the others never end unless they are cancelled.
	t.Chdir(t.TempDir())
	worker := filepath.Join(t.TempDir(), "worker")
	if err := os.WriteFile(worker, []byte("#!/bin/sh\n[ $3 = 1 ] || exec sleep 1000\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	got := collect(settings{from: 1, seeds: 1000, jobs: 4, most: 1}, worker)
	if got.done != 1 || got.failed != 1 {
		t.Errorf("%d seeds count and %d failed, want 1 and 1", got.done, got.failed)
	}
}
