package workerlink

import (
	"bytes"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/node"
	"hb/netutil/backlog"
	"hb/netutil/stream"
)

func TestAnOutboxPutsUrgentFramesFirstAndDropsCopies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var o outbox
		add := func(name byte, id uint64, urgent bool) {
			f := node.SendToWorker{Data: bytes.Repeat([]byte{name}, batchSize), ID: id, Urgent: urgent}
			o.add(f, func() backlog.Sample { return backlog.Sample{} })
		}
		add('a', 1, false)
		add('b', 2, false)
		add('c', 3, false)
		sent := o.take()
		<-time.After(time.Second)
		add('b', 2, false)
		add('!', 0, true)
		for data := o.take(); data != nil; data = o.take() {
			sent = append(sent, data...)
		}
		add('b', 2, false) // the first has left by now
		sent = append(sent, o.take()...)
		var got []byte
		for frames := stream.NewFrameReader(bytes.NewReader(sent)); ; {
			frame, err := frames.Next()
			if err != nil {
				break
			}
			got = append(got, frame[0])
		}
		if want := []byte("a!bcb"); !slices.Equal(got, want) {
			t.Errorf("sent %q, want %q", got, want)
		}
	})
}

func TestAnOutboxSkipsAWithdrawnFrame(t *testing.T) {
	var o outbox
	for _, f := range []node.SendToWorker{
		{Data: []byte("first"), ID: 1},
		{Data: []byte("second"), ID: 2},
		{Data: []byte("kill"), Urgent: true, Withdraws: 1},
	} {
		o.add(f, func() backlog.Sample { return backlog.Sample{} })
	}
	want := stream.AppendFrame(stream.AppendFrame(nil, []byte("kill")), []byte("second"))
	if got := o.take(); !bytes.Equal(got, want) || o.bytes != 0 {
		t.Errorf("sent %q and %d bytes still wait, want %q and none", got, o.bytes, want)
	}
}
