package wire

import (
	"encoding/binary"

	"hb/core"
)

// MaxProbe is the longest datagram of KindProbe or KindProbeReply: what fits an IPv4
// packet of 1500 bytes. These kinds exceed PlainPacket in order to test the link.
const MaxProbe = 1500 - 28

// LinkProbe follows the parts of a KindProbe or KindProbeReply datagram (core/links/linkprobe).
// The low six bits of the datagram's nonce number the probe within its measurement.
//
//	8  origin
//	8  received
//	8  replied
//	2  reply size
//	2  length of the padding
//	   the padding: zeros
type LinkProbe struct {
	// Origin is the sender of a datagram that a helper relays; zero if it goes directly.
	Origin core.NodeID
	// Received and Replied have, in a reply, a bit for each probe of the measurement that
	// arrived directly, and that was answered directly.
	Received, Replied uint64
	// ReplySize is the Size that a probe requests for its reply.
	ReplySize uint16
	// Size is the length of the padded datagram; zero if it has no padding.
	Size uint16
}

const linkProbeSize = 28

func (k Kind) probes() bool { return k == KindProbe || k == KindProbeReply }

// most returns the length of the longest datagram of the kind, given that of other kinds.
func (k Kind) most(others int) int {
	if k.probes() {
		return MaxProbe
	}
	return others
}

// appendLinkProbe ends the datagram that begins at dst[start].
func appendLinkProbe(dst []byte, start int, p *LinkProbe) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(p.Origin))
	dst = binary.BigEndian.AppendUint64(dst, p.Received)
	dst = binary.BigEndian.AppendUint64(dst, p.Replied)
	dst = binary.BigEndian.AppendUint16(dst, p.ReplySize)
	padding := max(0, start+int(p.Size)-len(dst)-2)
	dst = binary.BigEndian.AppendUint16(dst, uint16(padding))
	return append(dst, make([]byte, padding)...)
}

// linkProbe reads the rest of a datagram of the given length.
func (r *reader) linkProbe(length int) LinkProbe {
	p := LinkProbe{Origin: core.NodeID(r.u64()), Received: r.u64(), Replied: r.u64(), ReplySize: r.u16()}
	padding := int(r.u16())
	r.bad = r.bad || p.ReplySize > MaxProbe || padding != len(r.b)
	if padding > 0 {
		p.Size = uint16(length)
	}
	r.zeros()
	return p
}

// PingNonce returns the nonce of a datagram that AppendPacket made, if it is a ping.
func PingNonce(b []byte) (nonce uint64, ok bool) {
	if len(b) < headerSize || Kind(b[3]) != KindPing {
		return 0, false
	}
	return binary.BigEndian.Uint64(b[24:]), true
}
