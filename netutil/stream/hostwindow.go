package stream

import (
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"hb/netutil/window"
)

// The kernel does not signal acknowledgements, so a writer that waits for room polls for them. The polling
// interval is a quarter of the time that the writer has waited, within these bounds.
const (
	minPoll = 50 * time.Microsecond
	maxPoll = window.Precision / 5
	// idlePoll is the bound for a writer whose turn has not come, or whose reader has stalled.
	idlePoll = 100 * time.Millisecond
)

// A hostWindow drives the window.Window that all connections to one host share. Writers take turns.
type hostWindow struct {
	// pacer.mu guards these.
	writers int
	written time.Time

	mu       sync.Mutex
	window   window.Window
	flows    map[*pacedConn]*flow // those with unacknowledged bytes
	line     []chan struct{}      // the writers that wait; each is signaled when it becomes the first
	rtt      time.Duration
	created  time.Time
	observed time.Duration
}

// A flow is one connection's part of a window.
type flow struct {
	unacked int
	// stuck is how many unacknowledged bytes wait for a reader that has stalled, or on a broken path. They are in
	// no router's queue, so they take no room from other connections.
	stuck int
}

func newHostWindow() *hostWindow {
	h := &hostWindow{flows: map[*pacedConn]*flow{}, created: time.Now()}
	h.observe()
	return h
}

func (h *hostWindow) now() time.Duration { return time.Since(h.created) }

// await waits until c may write, and returns how many of the wanted bytes it may write.
func (h *hostWindow) await(c *pacedConn, want int) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	began := h.now()
	if began-h.observed > maxPoll {
		h.observe()
	}
	if len(h.line) == 0 && h.hasRoom(want) && !h.isStuck(c) {
		return h.grant(c, want), nil
	}
	turn := make(chan struct{}, 1)
	defer h.leave(turn)
	for {
		if !slices.Contains(h.line, turn) {
			h.line = append(h.line, turn)
		}
		pause := idlePoll
		if h.line[0] == turn {
			h.observe()
			pause = min(max((h.now()-began)/4, minPoll), idlePoll)
			switch {
			case h.isStuck(c):
				h.leave(turn)
			case h.hasRoom(want):
				return h.grant(c, want), nil
			default:
				pause = min(max(pause, h.rtt/32), maxPoll)
			}
		}
		h.mu.Unlock()
		sleepOr(turn, pause)
		err := c.check()
		h.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
}

// sleepOr waits for d, or until wake is signaled.
func sleepOr(wake <-chan struct{}, d time.Duration) {
	if d < time.Millisecond { // Go's timers would take a millisecond, or ten local round trips
		_ = unix.Nanosleep(new(unix.NsecToTimespec(int64(d))), nil) // a signal only shortens it
		return
	}
	select {
	case <-wake:
	case <-time.After(d):
	}
}

// leave takes a writer out of the line, if it is there, and wakes the first one.
func (h *hostWindow) leave(turn chan struct{}) {
	h.line = slices.DeleteFunc(h.line, func(other chan struct{}) bool { return other == turn })
	if len(h.line) > 0 {
		select {
		case h.line[0] <- struct{}{}:
		default:
		}
	}
}

func (h *hostWindow) hasRoom(want int) bool { return h.window.Room() >= min(want, window.MinSize) }

// isStuck reports whether a whole window of data waits for the reader of c. Any further data would reach the
// link in one burst when the reader continues.
func (h *hostWindow) isStuck(c *pacedConn) bool {
	f := h.flows[c]
	return f != nil && f.stuck >= h.window.Size()
}

// grant gives c the room that there is, up to want bytes.
func (h *hostWindow) grant(c *pacedConn, want int) int {
	n := min(want, h.window.Room())
	if h.flows[c] == nil {
		h.flows[c] = new(flow)
	}
	h.flows[c].unacked += n
	c.granted.Store(int64(n))
	h.window.Sent(h.now(), n)
	return n
}

// observe tells the window what the kernel knows of the connections.
func (h *hostWindow) observe() {
	// The time is taken first, so that a pause of this process cannot make a write look late.
	h.observed = h.now()
	o := window.Observation{Wall: time.Duration(time.Now().UnixNano())}
	mostAcked := 0
	for c, f := range h.flows {
		granted := int(c.granted.Load()) // read before the socket's queue, into which these bytes move
		queued := unacknowledged(c.tcp)
		info, err := tcpInfo(c.raw)
		if err != nil || info.State == unix.BPF_TCP_CLOSE {
			delete(h.flows, c)
			continue
		}
		acked := f.update(granted+queued, info)
		if acked > mostAcked {
			mostAcked = acked
			h.rtt = time.Duration(info.Rtt) * time.Microsecond
		}
		o.Lost = o.Lost || info.Retrans > 0
		o.Acked += acked
		o.Flight += f.unacked - f.stuck
		if f.unacked == 0 {
			delete(h.flows, c)
		}
	}
	o.RTT = h.rtt
	h.window.Observe(h.observed, o)
}

// update takes the length of the connection's send queue, and returns how many bytes have arrived
// since the last call.
func (f *flow) update(queued int, info *unix.TCPInfo) (acked int) {
	left := max(queued-int(info.Sacked)*int(info.Snd_mss), 0)
	acked = max(f.unacked-left, 0) // the queue also has small writes, which do not count
	f.unacked -= acked
	// Snd_wnd is always 0 before Linux 5.4.
	isShut := info.Snd_wnd < info.Snd_mss && info.Unacked == 0 && info.Notsent_bytes > 0
	switch {
	case isShut, max(info.Retransmits, info.Probes) >= stallTimeouts:
		f.stuck = f.unacked
	case info.Snd_wnd > 0:
		f.stuck = min(max(queued-int(info.Snd_wnd), 0), f.unacked)
	default:
		f.stuck = 0
	}
	return acked
}
