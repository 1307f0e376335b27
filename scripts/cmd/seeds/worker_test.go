package main

import (
	"context"
	"encoding/json"
	"hb/core/machinekit/mark"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestAWorkerJudgesTheSeedsItIsGiven(t *testing.T) {
	s := settings{nodes: 3, time: 10 * time.Second}
	var out strings.Builder
	if code := work(s, strings.NewReader("5\n6\n"), &out); code != 0 {
		t.Fatalf("exit %d", code)
	}
	answers := json.NewDecoder(strings.NewReader(out.String()))
	for _, seed := range []uint64{5, 6} {
		var v verdict
		if err := answers.Decode(&v); err != nil {
			t.Fatal(err)
		}
		if v.Seed != seed || v.Failure != "" || v.Report.Tasks == 0 || v.Spent <= 0 {
			t.Fatalf("%+v", v)
		}
	}
}

func TestSeedsAreFedUntilThereAreNoMoreOrTheWorkerDies(t *testing.T) {
	seeds, verdicts := make(chan uint64, 3), make(chan verdict, 3)
	for i := range uint64(3) {
		seeds <- i + 1
	}
	var in strings.Builder
	died := feed(&in, strings.NewReader(`{"Seed":1,"Report":{"Steps":7}}`+"\n"), seeds, verdicts)
	if first, second := <-verdicts, <-verdicts; !died || in.String() != "1\n2\n" || first.Report.Steps != 7 ||
		!strings.Contains(second.Failure, "seed 2: its process died") {
		t.Fatalf("died %t after %q: %+v, %+v", died, in.String(), first, second)
	}
	close(seeds)
	if died := feed(&in, strings.NewReader(`{"Seed":3}`+"\n"), seeds, verdicts); died || (<-verdicts).Seed != 3 {
		t.Fatal("a worker that answered everything died")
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
	worker := func(ctx context.Context, _ settings, seeds <-chan uint64, verdicts chan<- verdict) bool {
		for seed := range seeds {
			if seed != 1 {
				<-ctx.Done()
				verdicts <- verdict{Seed: seed, Failure: "its process died"}
				return true
			}
			verdicts <- verdict{Seed: seed, Failure: "seed 1: no"}
		}
		return false
	}
	synctest.Test(t, func(t *testing.T) {
		got := collect(settings{from: 1, seeds: 1000, jobs: 4, most: 1}, worker)
		if got.done != 1 || got.failed != 1 {
			t.Errorf("%d seeds count and %d failed, want 1 and 1", got.done, got.failed)
		}
	})
}
