package transport

import (
	"testing"

	"hb/core/node"
	"hb/netutil/nettest"
)

// A side stream is a connection of its own, so its frames come from another port.
func TestMarkedFramesTakeSideStreams(t *testing.T) {
	for name, c := range map[string]struct {
		frame   node.SendFrame
		backlog int
	}{
		"bulk":                       {frame: node.SendFrame{Bulk: true}},
		"urgent, behind a backlog":   {frame: node.SendFrame{Urgent: true}, backlog: 1 << 20},
		"yielding, behind a backlog": {frame: node.SendFrame{Yields: true}, backlog: 1 << 20},
		"the renewal of a lock":      {frame: node.SendFrame{Urgent: true, RenewsLock: true}},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := listening(t, "127.0.0.1:0")
			b, heard := listening(t, "127.0.0.1:0")
			to := b.udp[0].Addr()
			next := func() node.Frame {
				in := nettest.Await(t, heard, "a frame")
				if in.done != nil {
					in.done()
				}
				return in.ev.(node.Frame)
			}
			a.SendFrame(node.SendFrame{To: to, Data: []byte("first")})
			a.Flush()
			main := next().From
			if c.backlog > 0 { // it waits for a flush that does not come
				a.SendFrame(node.SendFrame{To: to, Data: make([]byte, c.backlog)})
			}
			c.frame.To = to
			c.frame.Data = []byte("marked")
			a.SendFrame(c.frame)
			got := next()
			for got.From == main {
				got = next()
			}
			if string(got.Data) != "marked" {
				t.Errorf("the side stream has brought %.20q, want the marked frame", got.Data)
			}
		})
	}
}
