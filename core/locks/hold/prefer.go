package hold

import (
	"fmt"
	"time"

	"hb/core"
)

const (
	// preferEvery is how often a holder looks for the preferred member.
	preferEvery = 2 * time.Second
	// probation is how long the preferred member must keep the lock for a handover to
	// count as a success: longer than its command may take to start and be stopped.
	probation = 2 * startsWithin
	// After a failed handover the holder waits handoverBackoff, and after
	// handoverTries failures in a row it tries no more.
	handoverBackoff = 30 * time.Second
	handoverTries   = 2
)

// preference is what a holder knows of its handovers to the preferred member.
type preference struct {
	lookAt     core.Instant
	handedOver core.Instant // 0: the last tenure did not end by a handover
	failures   int          // in a row
}

// tenureBegan judges the last handover by how soon the lock came back.
func (m *Machine) tenureBegan() {
	p := &m.prefer
	switch {
	case p.handedOver == 0:
	case m.now.Sub(p.handedOver) >= probation:
		p.failures = 0
	default:
		p.failures++
		p.lookAt = m.now.Add(handoverBackoff)
		if p.failures == handoverTries {
			m.put(Note{Warn: true, Text: fmt.Sprintf(
				"%s is preferred, but has failed after %d handovers in a row; the lock stays here until it is moved", m.opt.Prefer, p.failures)})
		}
	}
	p.handedOver = 0
}

func (m *Machine) watchPreferred() {
	if m.opt.Prefer != "" && m.prefer.failures < handoverTries && m.every(&m.prefer.lookAt, preferEvery) {
		m.put(FindPreferred{})
	}
}

func (m *Machine) preferredWaits() {
	if m.phase == holding && m.round.worked && !m.quit {
		m.prefer.handedOver = m.now
		m.giveUp(m.opt.Prefer + " is preferred, and asks for it")
	}
}
