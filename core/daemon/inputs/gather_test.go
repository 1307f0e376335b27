package inputs

import (
	"context"
	"errors"
	"io"
	"math"
	"strings"
	"testing"
	"testing/synctest"

	"hb/core"
	"hb/core/bundle"
	"hb/core/consensus/ledger"
	"hb/core/control"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/fetch"
	"hb/core/tasks/lineage"
	"hb/core/wire"
)

// success returns a try that has succeeded in a pool at a time.
func success(pool string, ended int64) lineage.Try {
	t := &wire.Task{Id: make([]byte, 16), Status: ledger.Succeeded, EndedNanos: ended, Attempts: []*wire.Attempt{{Pool: pool}}}
	return lineage.Try{Task: t, Record: t, State: lineage.Succeeded}
}

// planOf returns a plan that takes so many files of a task with the given tries.
func planOf(s *Service, files int, began int64, tries ...lineage.Try) plan {
	g := &gathering{Service: s, task: tries[0].Task, from: &wire.Source{}, began: began}
	g.src = &source{task: tries[0].Task, units: []lineage.Unit{{Tries: tries}}}
	for range files {
		g.Inputs = append(g.Inputs, fetch.Input{{Path: "out"}})
	}
	return plan{g}
}

func discard(bundle.Graft, io.Reader) error { return nil }

func TestASlowWorkerDelaysNoInputsThatMembersHaveMade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := func(ctx context.Context, of *wire.Task, _ control.FileQuery) (io.ReadCloser, error) {
			if lastAttempt(of).Pool != "" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return io.NopCloser(strings.NewReader("")), nil
		}
		s := New(service.Env{}, Options{Left: left})
		go func() { _ = planOf(s, 2*ownReads, math.MaxInt64, success("spot", 1)).run(t.Context(), "", discard) }() // it ends with the test
		synctest.Wait()
		if err := planOf(s, 1, math.MaxInt64, success("", 1)).run(t.Context(), "", discard); err != nil {
			t.Error(err)
		}
	})
}

func TestALostInputIsNotReplacedByThatOfANewerRun(t *testing.T) {
	older, newer := success("", 1), success("", 3)
	left := func(_ context.Context, of *wire.Task, _ control.FileQuery) (io.ReadCloser, error) {
		if of == older.Record {
			return nil, taskfiles.ErrDamaged
		}
		return nil, core.Faultf(core.CodeUnheard, "the newer run was asked")
	}
	err := planOf(New(service.Env{}, Options{Left: left}), 1, 2, older, newer).run(t.Context(), "", discard)
	failure, ok := errors.AsType[*taskfiles.InputError](err)
	if !ok || !failure.Final || !strings.Contains(failure.Why, "a retry has newer ones") {
		t.Errorf("got the error %v", err)
	}
}
