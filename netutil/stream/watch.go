package stream

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// watchInterval is how often WatchPeer asks the kernel.
const watchInterval = stallLimit / 5

// WatchPeer aborts a connection once the other machine has acknowledged nothing for stallLimit.
//
// TCP_USER_TIMEOUT does the same, but also aborts a connection whose reader only pauses, although
// its machine answers every probe of the full window. So it does not suit transfers.
func WatchPeer(conn net.Conn) {
	tcp := socketOf(conn)
	if tcp == nil {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	var silence time.Duration
	var check func()
	check = func() {
		info, err := tcpInfo(raw)
		if err != nil {
			return // it was closed
		}
		silence += watchInterval
		if !awaitsAck(info) {
			silence = 0
		}
		if silence >= stallLimit {
			abort(tcp)
			return
		}
		time.AfterFunc(watchInterval, check)
	}
	time.AfterFunc(watchInterval, check)
}

// awaitsAck reports whether data or probes are unanswered, and no acknowledgement has come lately.
// A single probe does not count, since the next one may be minutes away.
func awaitsAck(info *unix.TCPInfo) bool {
	sentSinceAck := info.Unacked > 0 && info.Last_data_sent <= info.Last_ack_recv
	return (sentSinceAck || info.Probes > 1) && time.Duration(info.Last_ack_recv)*time.Millisecond >= watchInterval/2
}
