package worker

import (
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/values"
)

func TestAReadWaitsWhileTheLeaderAnswersHeartbeats(t *testing.T) {
	w := started()
	w.Step(w.now, node.Asked{ID: 1, Body: values.Get{Keys: []string{"app/url"}}})
	for range 60 {
		pass(w, time.Second)
		hear(w, seed, leads(1, 1<<48))
	}
	if !w.clients.IsOpen(1) {
		t.Error("the read has ended within a minute, want it to wait")
	}
	pass(w, askTimeout+time.Second)
	if w.clients.IsOpen(1) {
		t.Errorf("the read is open after %v without a leader, want it to fail", askTimeout)
	}
}
