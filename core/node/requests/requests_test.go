package requests_test

import (
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/part/parttest"
	"hb/core/node/requests"
	"hb/core/wire"
)

// A waiter counts the calls that it gets.
type waiter struct {
	requests.Pending
	due               core.Instant
	served, cancelled int
}

func (w *waiter) Serve() core.Instant { w.served++; return w.due }
func (w *waiter) Cancelled()          { w.cancelled++ }

func TestARequestGetsOneLastReply(t *testing.T) {
	c := parttest.New(1, nil)
	id := c.Open("alice")
	c.Clients.Stream(id, 1)
	c.Clients.Reply(id, 2)
	c.Clients.Stream(id, 3)
	c.Clients.Reply(id, 4)
	if want := []parttest.Reply{{Body: 1}, {Body: 2, Last: true}}; !slices.Equal(c.Replies[id], want) {
		t.Errorf("replies %v, want %v", c.Replies[id], want)
	}
	if c.Clients.Len() != 0 || c.Clients.User(id) != "" {
		t.Error("the request is still remembered")
	}
}

func TestAWaiterIsServedUntilItsRequestEnds(t *testing.T) {
	c := parttest.New(1, nil)
	answered := &waiter{Pending: requests.Pending{ID: c.Open("")}, due: c.Now + 5}
	gone := &waiter{Pending: requests.Pending{ID: c.Open("")}, due: c.Now + 3}
	c.Clients.Wait(answered)
	c.Clients.Wait(gone)
	c.Clients.Advance()
	if c.Clients.Next() != gone.due || !c.Clients.NeedsLog() {
		t.Errorf("Next = %v, NeedsLog = %t with two waiters", c.Clients.Next(), c.Clients.NeedsLog())
	}
	c.Clients.Reply(answered.ID, nil)
	c.Clients.Cancel(answered.ID)
	c.Clients.Cancel(gone.ID)
	c.Clients.Wait(gone)
	c.Clients.Advance()
	if c.Clients.Next() != core.Never || c.Clients.NeedsLog() {
		t.Error("a waiter is left")
	}
	if answered.served != 1 || answered.cancelled != 0 || gone.served != 1 || gone.cancelled != 1 {
		t.Errorf("answered: %+v, gone: %+v", answered, gone)
	}
}

func TestAResumedRequestIsHandledAndWaitsNoLonger(t *testing.T) {
	c := parttest.New(1, nil)
	w, handled := &waiter{Pending: requests.Pending{ID: c.Open("")}, due: core.Never}, 0
	c.Clients.Wait(w)
	c.Clients.Resume(w.ID, func() { handled++ })
	c.Clients.Advance()
	c.Clients.Advance()
	if handled != 1 || w.served != 1 || !c.Clients.IsOpen(w.ID) {
		t.Errorf("handled %d times, served %d times, open %t", handled, w.served, c.Clients.IsOpen(w.ID))
	}
}

func TestAQuestionIsAnsweredByTheLeaderOrItsFallback(t *testing.T) {
	for want, event := range map[string]func(*parttest.Cluster){
		"remote": func(c *parttest.Cluster) { c.Clients.Answered(2, 7, true, "remote") },
		"local":  func(c *parttest.Cluster) { c.Leader = 1 },
		"fallback": func(c *parttest.Cluster) {
			c.Clients.Answered(2, 7, false, "deposed")
			c.Clients.Answered(2, 8, true, "other")
			c.Clients.Answered(3, 7, true, "not asked")
		},
	} {
		c := parttest.New(3, nil)
		c.Leader = 2
		id := c.Open("")
		c.Clients.AskLeader(c.View, c.Out, requests.Question{
			Client: id, Ticket: 7, Frame: &wire.Envelope{}, Deadline: c.Now.Add(2 * time.Second),
			Local: func() any { return "local" }, Fallback: func() any { return "fallback" },
		})
		c.Pass(400 * time.Millisecond)
		if len(c.Frames) != 2 || c.Frames[1].To != 2 {
			t.Errorf("%s: frames %v, want two to the leader", want, c.Frames)
		}
		event(c)
		c.Pass(2 * time.Second)
		if got, _ := c.Answer(id); got != want {
			t.Errorf("answer %v, want %s", got, want)
		}
	}
}
