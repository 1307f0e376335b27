package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/replog"
	"hb/core/node"
	"hb/core/node/status"
)

// appendNotes appends n notes of 4 KiB to the log.
func appendNotes(t *testing.T, w *World, n int) {
	t.Helper()
	for range n {
		answer[node.Appended](t, w, w.Ask(0, node.AppendNote{Text: make([]byte, 4<<10)}))
	}
}

// takeRecords tells the node that a call's replies from a position on were read, and returns
// their weight.
func takeRecords(t *testing.T, w *World, c *Call, from int) (weight int) {
	t.Helper()
	for _, r := range c.Replies[from:] {
		weight += r.(status.LogRecord).Weight
	}
	w.hosts[0].later(0, node.Taken{ID: c.id, Weight: weight})
	pass(t, w, time.Millisecond)
	return weight
}

func TestAPacedReaderGetsTheWholeLogALittleAtATime(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 1})
	t.Cleanup(w.Close)
	w.Start(1)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 1})
	appendNotes(t, w, 40)
	all, paced := w.Ask(0, status.FollowLog{}), w.Ask(0, status.FollowLog{Paced: true})
	pass(t, w, time.Second)
	batches := 0
	for read := 0; !paced.Done; batches++ {
		from := read
		read = len(paced.Replies)
		if weight := takeRecords(t, w, paced, from); weight == 0 || weight > 40<<10 {
			t.Fatalf("%d bytes wait for the reader", weight)
		}
	}
	if len(paced.Replies) != len(all.Replies) || paced.Fault() != nil || batches < 3 {
		t.Errorf("got %d of %d replies in %d batches, and the fault %v", len(paced.Replies), len(all.Replies), batches, paced.Fault())
	}
}

func TestAPacedReaderIsToldWhenTheLogIsGone(t *testing.T) {
	w := New(Options{Seed: 1, Nodes: 1, Log: replog.Limits{SnapshotEntries: 60, TailEntries: 20, MessageBytes: 16 << 10}})
	t.Cleanup(w.Close)
	w.Start(1)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 1})
	paced := w.Ask(0, status.FollowLog{Follow: true, Paced: true})
	appendNotes(t, w, 200)
	pass(t, w, time.Second)
	if f := paced.Fault(); f == nil || f.Code != core.CodeBusy {
		t.Errorf("after %d replies the fault is %v", len(paced.Replies), f)
	}
}
