package workerlink

import (
	"time"

	"hb/core/node"
	"hb/netutil/backlog"
	"hb/netutil/stream"
)

const (
	// maxQueued is how many bytes may wait for a worker. Further frames are lost.
	maxQueued = 4 << 20
	// batchSize is how many bytes are gathered for one write, behind which an urgent frame has to wait.
	batchSize = 16 << 10
)

// An outbox has the frames that wait for one connection of a worker. The zero value is empty.
type outbox struct {
	urgent, others []queuedFrame
	bytes          int // of those
	writing        int // the bytes that take has returned last
	tracker        backlog.Tracker
}

// A queuedFrame is the data of a frame, and its ID if the tracker follows it.
type queuedFrame struct {
	data []byte
	id   uint64
}

// add queues a frame, unless a copy of it waits or the outbox is full. It reports whether the queue is
// slow. Kernel samples the connection's own queue.
func (o *outbox) add(f node.SendToWorker, kernel func() backlog.Sample) (slow bool) {
	o.tracker.Withdraw(f.Withdraws)
	if o.bytes > maxQueued {
		return false
	}
	if f.Urgent { // it leaves too soon for copies to pile up
		o.urgent = append(o.urgent, queuedFrame{data: f.Data})
	} else {
		var waits bool
		waits, slow = o.tracker.Offer(time.Now(), f.ID, len(f.Data), func() backlog.Sample {
			s := kernel()
			s.Waiting += o.bytes + o.writing
			return s
		})
		if waits {
			return slow
		}
		o.others = append(o.others, queuedFrame{data: f.Data, id: f.ID})
		o.tracker.Add(len(f.Data))
	}
	o.bytes += len(f.Data)
	return slow
}

// take returns the bytes of the next write, with the urgent frames first and without the withdrawn ones, or nil.
func (o *outbox) take() (data []byte) {
	for _, frames := range []*[]queuedFrame{&o.urgent, &o.others} {
		for len(*frames) > 0 && len(data) < batchSize {
			first := (*frames)[0]
			(*frames)[0] = queuedFrame{}
			*frames = (*frames)[1:]
			o.bytes -= len(first.data)
			if !o.tracker.IsWithdrawn(first.id) {
				data = stream.AppendFrame(data, first.data)
			}
		}
	}
	o.writing = len(data)
	return data
}
