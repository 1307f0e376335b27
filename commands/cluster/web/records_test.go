package web

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
)

func TestReadersOfALongListWaitOnlyOnceAndSpareTheNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const cost, watched = 2 * time.Second, 200 * time.Second
		var reads atomic.Int64
		r := newRecords(func(context.Context, string) (*api.Task, error) {
			reads.Add(1)
			at := <-time.After(cost)
			return &api.Task{Elements: make([]api.Element, longList), Submitted: &at}, nil
		})
		began := time.Now()
		var readers sync.WaitGroup
		for range 5 {
			readers.Go(func() {
				for asked := began; asked.Sub(began) < watched; asked = <-time.After(2 * time.Second) {
					task, err := r.get(t.Context(), "list")
					if err != nil || asked.After(began) && time.Since(asked) > 0 || time.Since(*task.Submitted) > 30*time.Second {
						t.Errorf("at %v: waited %v, error %v, or an old record", asked.Sub(began), time.Since(asked), err)
					}
				}
			})
		}
		readers.Wait()
		<-time.After(2 * maxRecordAge)
		if busy := time.Duration(reads.Load()) * cost; busy > watched/9 {
			t.Errorf("the node was busy for %v of %v", busy, watched)
		}
		task, err := r.get(t.Context(), "list")
		if err != nil || time.Since(*task.Submitted) > 0 {
			t.Errorf("a reader who comes back gets an old record, or the error %v", err)
		}
	})
}
