package transport

import (
	"sync/atomic"

	"hb/core/metric"
)

// traffic counts the packets and bytes of one direction.
type traffic struct{ packets, bytes atomic.Uint64 }

func (t *traffic) add(bytes int) {
	t.packets.Add(1)
	t.bytes.Add(uint64(bytes))
}

type counters struct {
	datagramsIn, datagramsOut, framesIn, framesOut traffic
	lost                                           atomic.Uint64 // datagrams that found the queue full
}

// Metrics returns the counters of datagrams and frames.
func (n *Network) Metrics() []metric.Family {
	f := &n.counters
	both := func(name, help string, in, out *atomic.Uint64) metric.Family {
		return metric.By(name, help, "counter", "direction", []string{"in", "out"}, map[string]uint64{"in": in.Load(), "out": out.Load()})
	}
	return []metric.Family{
		both("hb_datagrams_total", "Datagrams, beacons among them.", &f.datagramsIn.packets, &f.datagramsOut.packets),
		both("hb_datagram_bytes_total", "Bytes of datagrams, without headers.", &f.datagramsIn.bytes, &f.datagramsOut.bytes),
		both("hb_frames_total", "Frames on streams between members.", &f.framesIn.packets, &f.framesOut.packets),
		both("hb_frame_bytes_total", "Bytes of frames on streams between members.", &f.framesIn.bytes, &f.framesOut.bytes),
		metric.Counter("hb_datagrams_lost_total", "Datagrams that came while the node was too busy to take them.", float64(f.lost.Load())),
	}
}
