package control

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
	"hb/core/node/status"
)

// slowSearch is a backend that needs a minute to find one lost result.
type slowSearch struct {
	Backend
	Results
}

func (slowSearch) LostWith(ctx context.Context, _ status.MemberView) (api.ResultSet, error) {
	select {
	case <-time.After(time.Minute):
		return api.ResultSet{Count: 1}, nil
	case <-ctx.Done():
		return api.ResultSet{}, ctx.Err()
	}
}

func TestAForgetSearchesForAsLongAsItsClientCanWait(t *testing.T) {
	forget := handler(func(r *http.Request) (any, error) {
		limit, err := lossLimitOf(r)
		view := status.MembersView{Members: []status.MemberView{{ID: 1}}}
		return server{slowSearch{}}.lostWith(r.Context(), view, 1, limit), err
	})
	for timeout, want := range map[time.Duration]uint32{3 * time.Second: 0, 4 * time.Minute: 1} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			got, err := connect(t, forget).ForgetWith(ctx, api.ForgetBody{})
			if err != nil || got.Results.Count != want {
				t.Errorf("within %v: got %+v, %v; want %d lost results", timeout, got, err, want)
			}
		})
	}
}
