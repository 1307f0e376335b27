package taskfiles

import (
	"context"
	"net/http"
	"time"

	"hb/core"
	"hb/core/node/status"
)

const (
	// fetchGap is for how long after it was last sending files a machine counts as being fetched
	// from. It exceeds the period of delayLeave, and bridges the gaps between the elements of a list.
	fetchGap = 1500 * time.Millisecond
	// fetchPoll is how often a drain asks whether that is still so.
	fetchPoll = 250 * time.Millisecond
	// fetchAnswer is how long a drain waits for each answer.
	fetchAnswer = 3 * time.Second
)

// isFetched reports whether somebody is fetching files from this machine.
func (m *Manager) isFetched() bool {
	last := m.lastFetch.Load()
	return last != nil && time.Since(*last) < fetchGap
}

// serveFetching answers with 200 while somebody is fetching files from this machine, and else with 204.
func (m *Manager) serveFetching(w http.ResponseWriter, _ *http.Request) {
	if !m.isFetched() {
		w.WriteHeader(http.StatusNoContent)
	}
}

// AwaitFetches implements control.Drainer.
func (m *Manager) AwaitFetches(ctx context.Context, id core.NodeID) {
	for m.isFetchedFrom(ctx, id) {
		select {
		case <-time.After(fetchPoll):
		case <-ctx.Done():
			return
		}
	}
}

// isFetchedFrom reports whether a machine says that somebody is fetching files from it. One that
// is down does not.
func (m *Manager) isFetchedFrom(ctx context.Context, id core.NodeID) bool {
	ctx, cancel := context.WithTimeout(ctx, fetchAnswer)
	defer cancel()
	view, err := ask[status.MembersView](ctx, m, status.GetMembers{Of: []core.NodeID{id}})
	if err != nil || len(view.Members) == 0 {
		return false
	}
	machine := view.Members[0]
	if machine.Self {
		return m.isFetched()
	}
	if machine.Status != core.Alive {
		return false
	}
	answer, err := m.Call(ctx, PeerOf(machine), Request{Path: "/fetching"})
	if err != nil {
		return false
	}
	_ = answer.Body.Close() // it is empty
	return answer.StatusCode == http.StatusOK
}
