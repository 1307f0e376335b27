package linkprobe

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

const (
	// sessionTime is how long a peer's measurement is remembered at least, unless more than
	// maxSessions begin meanwhile.
	sessionTime = 10 * time.Second
	maxSessions = 4096
)

// reflector remembers the measurements of peers, in two generations.
type reflector struct {
	current, previous map[sessionKey]*session
	rotated           core.Instant
}

type sessionKey struct {
	sender core.NodeID
	nonce  uint64
}

// session has the probes of one measurement that came directly, and that were answered directly.
type session struct{ received, replied uint64 }

func (r *reflector) session(now core.Instant, key sessionKey) *session {
	if s := r.current[key]; s != nil {
		return s
	}
	if s := r.previous[key]; s != nil {
		return s
	}
	if r.current == nil || len(r.current) >= maxSessions || now.Sub(r.rotated) >= sessionTime {
		r.previous, r.current, r.rotated = r.current, map[sessionKey]*session{}, now
	}
	s := &session{}
	r.current[key] = s
	return s
}

// reflect answers a probe directly and, if a helper brought it, through that helper.
func (m *Machine) reflect(now core.Instant, sender core.NodeID, p *wire.Packet) {
	s := m.reflector.session(now, sessionKey{sender, p.Nonce &^ seqMask})
	bit, relayed := uint64(1)<<(p.Nonce&seqMask), p.Probe.Origin != 0
	if !relayed {
		s.received |= bit
	}
	s.replied |= bit
	reply := wire.Packet{
		Kind: wire.KindProbeReply, Nonce: p.Nonce, Target: sender,
		Probe: wire.LinkProbe{Received: s.received, Replied: s.replied, Size: p.Probe.ReplySize},
	}
	m.out = append(m.out, Send{To: sender, Packet: reply})
	if relayed {
		reply.Probe.Origin = m.opts.Self
		m.out = append(m.out, Send{To: p.From, Packet: reply})
	}
}
