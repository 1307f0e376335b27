package proc

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// An op is the kind of a message between a watchdog and its owner. A message is one
// packet: the op, a 64-bit argument, and perhaps a file descriptor.
type op byte

const (
	// To the watchdog.
	opSetup     op = iota // the descriptor holds an encoded setup
	opDeadline            // the argument is a core.Instant; 0: none
	opKeepOpen            // keep the descriptor open in place of the last one
	opSignal              // send the argument to the command's group
	opInterrupt           // the terminal has sent the command a signal to end
	opKill
	opSuspend
	opContinue
	opSession   // the argument is the session of a guarded tree
	opDismiss   // a guarded tree is gone
	opStopOwner // the argument is the owner's process ID

	// From the watchdog.
	opStarted // the argument is the command's process ID
	opFailed  // the argument is an errno
	opStopped // the terminal has stopped the command
	opStuck   // the argument is a process that cannot be killed
	opCleared // the argument counts the processes killed after the command ended by itself
	opExpired // the deadline has passed
	opExited  // the argument is the command's wait status

	opDaemonized // daemons have taken the command's place
	opLeft       // the argument counts the processes that outlive the watchdog
)

const noFD = -1

type message struct {
	op  op
	arg int64
	fd  int
}

// A channel is one end of the socket pair between a watchdog and its owner.
type channel struct{ *net.UnixConn }

// newChannel takes over a descriptor.
func newChannel(fd int) (channel, error) {
	f := os.NewFile(uintptr(fd), "watchdog")
	conn, err := net.FileConn(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return channel{}, err
	}
	unixConn, ok := conn.(*net.UnixConn)
	if !ok {
		return channel{}, errors.Join(unix.ENOTSOCK, conn.Close())
	}
	return channel{unixConn}, nil
}

// send sends a message without blocking, and reports whether that succeeded. A peer
// that is gone shows as the end of its messages; one that is stopped for so long that
// its queue is full acts on the last deadline that it got.
func (c channel) send(m message) (sent bool) {
	var rights []byte
	if m.fd != noFD {
		rights = unix.UnixRights(m.fd)
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return false
	}
	packet := binary.NativeEndian.AppendUint64([]byte{byte(m.op)}, uint64(m.arg))
	err = raw.Control(func(fd uintptr) {
		sent = unix.Sendmsg(int(fd), packet, rights, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL) == nil
	})
	return sent && err == nil
}

func (c channel) tell(o op, arg int64) { c.send(message{o, arg, noFD}) }

func (c channel) receive() (message, error) {
	packet, oob := make([]byte, 9), make([]byte, unix.CmsgSpace(4))
	n, oobn, _, _, err := c.ReadMsgUnix(packet, oob)
	if errors.Is(err, unix.ECONNRESET) { // the peer left messages unread; its own still follow
		n, oobn, _, _, err = c.ReadMsgUnix(packet, oob)
	}
	if err != nil {
		return message{}, err
	}
	if n != len(packet) {
		return message{}, io.EOF
	}
	m := message{op(packet[0]), int64(binary.NativeEndian.Uint64(packet[1:])), noFD}
	if control, err := unix.ParseSocketControlMessage(oob[:oobn]); err == nil && len(control) == 1 {
		if fds, err := unix.ParseUnixRights(&control[0]); err == nil && len(fds) == 1 {
			m.fd = fds[0]
		}
	}
	return m, nil
}
