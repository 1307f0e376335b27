package worker

import (
	"testing"
	"time"

	"hb/core/node"
	"hb/core/node/values"
	"hb/core/wire"
)

func TestAnAnswerServesEarlierReadsOfTheSameKeys(t *testing.T) {
	w := started()
	var tickets []uint64
	for client, key := range []string{"a", "b", "a", "a"} {
		for _, effect := range w.Step(w.now, node.Asked{ID: uint64(client), Body: values.Get{Keys: []string{key}}}) {
			f, _ := effect.(node.SendFrame)
			if e, _ := wire.DecodeEnvelope(f.Data); e.GetWorkerAsk() != nil {
				tickets = append(tickets, e.GetWorkerAsk().Id)
			}
		}
	}
	hear(w, seed, &wire.Envelope{Epoch: 1 << 48, Body: &wire.Envelope_WorkerAnswer{WorkerAnswer: &wire.WorkerAnswer{Id: tickets[2]}}})
	for client, want := range []bool{false, true, false, true} {
		if got := w.clients.IsOpen(uint64(client)); got != want {
			t.Errorf("read %d is open: %t, want %t", client, got, want)
		}
	}
}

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
