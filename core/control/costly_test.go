package control

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// computeTime is the virtual time that a crowd's handlers take for one answer.
const computeTime = 10 * time.Millisecond

// A crowd has routes that know nothing of turns.
type crowd struct {
	mux          *http.ServeMux
	active, most atomic.Int32 // handlers that compute
	requests     sync.WaitGroup
}

func newCrowd() *crowd {
	c := &crowd{mux: http.NewServeMux()}
	computing := newSemaphore()
	for route, size := range map[string]int{"/large": largeReply, "/other": largeReply, "/small": largeReply - 1} {
		s := server{backend(func(node.Request) []node.Reply {
			return last(tasks.SchedulesView{Schedules: make([]*wire.Schedule, size)})
		})}
		c.mux.Handle(route, takingTurns(computing, handler(func(r *http.Request) (any, error) {
			_, err := one[tasks.SchedulesView](r.Context(), s, tasks.ListSchedules{})
			if err != nil {
				return nil, err
			}
			c.most.Store(max(c.most.Load(), c.active.Add(1)))
			defer c.active.Add(-1)
			if r.URL.RawQuery == "hang" {
				<-time.After(time.Hour)
			}
			<-time.After(computeTime)
			return "done", nil
		})))
	}
	return c
}

// send begins n requests, and returns when they all wait.
func (c *crowd) send(ctx context.Context, n int, target string) {
	for range n {
		c.requests.Go(func() {
			c.mux.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, target, nil))
		})
	}
	synctest.Wait()
}

func timeOf(h http.Handler, method, target string) time.Duration {
	start := time.Now()
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(method, target, nil))
	return time.Since(start)
}

func TestLargeAnswersAreComputedOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCrowd()
		c.send(t.Context(), 50, "/large")
		c.send(t.Context(), 50, "/other")
		c.requests.Wait()
		if got := c.most.Load(); got != 1 {
			t.Errorf("%d handlers have computed at once, want 1", got)
		}
	})
}

func TestHowLongARequestWaitsBesideACrowd(t *testing.T) {
	for _, test := range []struct {
		crowd, method, target string
		want                  time.Duration
	}{
		{"/large", http.MethodGet, "/small", 0},
		{"/large", http.MethodPost, "/large", 0},
		{"/large", http.MethodGet, "/other", computeTime},
		{"/large?hang", http.MethodGet, "/other", turnLimit},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd()
			ctx, cancel := context.WithCancel(t.Context())
			c.send(ctx, 100, test.crowd)
			if got := timeOf(c.mux, test.method, test.target) - computeTime; got != test.want {
				t.Errorf("beside %s, %s %s waits %v, want %v", test.crowd, test.method, test.target, got, test.want)
			}
			cancel()
			c.requests.Wait()
		})
	}
}

// A stalledReader is a client that reads nothing until its channel is closed.
type stalledReader struct {
	*httptest.ResponseRecorder
	reads chan struct{}
}

func (s stalledReader) Write(p []byte) (int, error) {
	<-s.reads
	return len(p), nil
}

func TestASlowReaderHoldsNoTurn(t *testing.T) {
	var schedules []*wire.Schedule
	for n := range 200 {
		schedules = append(schedules, &wire.Schedule{Name: fmt.Sprint(n), Cron: "@daily", Spec: &wire.Spec{}})
	}
	b := backend(func(r node.Request) []node.Reply {
		switch r.(type) {
		case tasks.ListSchedules:
			return last(tasks.SchedulesView{Schedules: schedules})
		case status.GetFigures:
			return last(status.FiguresView{ScheduleRecords: schedules})
		case status.GetMembers:
			return last(status.MembersView{Members: make([]status.MemberView, 200)})
		}
		return example(r)
	})
	for _, target := range []string{"/v1/schedules", "/metrics", "/v1/members", "/v1/log"} {
		synctest.Test(t, func(t *testing.T) {
			h := adminServer(b)
			slow := stalledReader{httptest.NewRecorder(), make(chan struct{})}
			defer close(slow.reads)
			go h.ServeHTTP(slow, httptest.NewRequest(http.MethodGet, target, nil))
			synctest.Wait()
			if got := timeOf(h, http.MethodGet, "/v1/schedules"); got != 0 {
				t.Errorf("beside a slow reader of %s, a list has waited %v", target, got)
			}
		})
	}
}
