package control

import (
	"context"
	"testing"
	"testing/synctest"
)

func TestCallersThatWaitShareTheNextRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRounds()
		results := make(chan any, 301)
		facts := make(chan string)
		call := func(ctx context.Context) {
			result, _ := r.do(ctx, func() (any, error) { return <-facts, nil })
			results <- result
		}
		go call(t.Context())
		synctest.Wait()
		impatient, hangUp := context.WithCancel(t.Context())
		go call(impatient)
		synctest.Wait()
		for range 299 {
			go call(t.Context())
		}
		synctest.Wait()
		facts <- "older than the calls"
		synctest.Wait()
		hangUp()
		facts <- "cut short"
		facts <- "fresh"
		got := map[any]int{}
		for range 301 {
			got[<-results]++
		}
		if got["fresh"] != 299 {
			t.Errorf("got %v, want the fresh result 299 times", got)
		}
	})
}
