package hold

import (
	"cmp"
	"time"

	"hb/core"
)

const (
	// linkEvery is how often a holder inspects its interfaces, and linkEveryIdle how
	// often a client without the lock does.
	linkEvery     = 250 * time.Millisecond
	linkEveryIdle = time.Second
	// conflictWithin is how long another machine may answer for an address: a killed
	// holder's kernel keeps it for up to a lease.
	conflictWithin = core.Lease + core.LeaseGrace
	// pollEvery is the pause between two probes, and between two looks at an address
	// during duplicate address detection.
	pollEvery = 50 * time.Millisecond
	// announcements is how often a new address is announced, once a second: a neighbour
	// that misses one hears the next.
	announcements = 5
	// announceEvery is the interval after that, for a neighbour that was cut off during the move.
	announceEvery = 10 * time.Second
)

type addressState int

const (
	addressOff       addressState = iota
	addressProbing                // another machine may still have it
	addressTentative              // given to the kernel, but not usable yet
	addressUp
)

// address is the state of the shared addresses, which move together.
type address struct {
	linkAt    core.Instant // when the link is inspected next
	linkKnown bool
	problem   string // of the link

	state     addressState
	probing   bool         // a Probe is unanswered
	conflict  string       // what the last probe found
	since     core.Instant // when the first probe began
	at        core.Instant // when the next probe, poll or announcement is due
	until     core.Instant // the end of the lease that the kernel knows
	toppedUp  bool         // the kernel was given the last second of that lease
	announced int
}

func (m *Machine) linkUp() bool {
	return m.opt.Address == "" || m.address.linkKnown && m.address.problem == ""
}

func (m *Machine) watchLink() {
	interval := linkEveryIdle
	if m.phase == holding {
		interval = linkEvery
		m.address.linkAt = min(m.address.linkAt, m.now.Add(interval))
	}
	if m.opt.Address != "" && m.phase < stopping && m.every(&m.address.linkAt, interval) {
		m.put(CheckLink{})
	}
}

func (m *Machine) linkChecked(problem string) {
	a := &m.address
	changed := problem != a.problem
	a.linkKnown, a.problem = true, problem
	switch {
	case problem == "":
	case m.phase != idle:
		m.giveUp(problem)
		m.removeAddress()
	case !m.opt.Wait && !m.round.worked:
		m.fail("%s was not taken: %s", m.opt.Address, problem)
	case changed:
		m.put(Note{Text: "not asking for " + m.opt.Address + ": " + problem, Warn: true})
	}
}

// keepAddress takes and renews the addresses, and reports whether they are usable.
func (m *Machine) keepAddress() bool {
	a := &m.address
	if m.lease.suspended {
		return a.state == addressUp
	}
	if a.state == addressOff {
		a.state, a.since, a.at, a.conflict, a.announced = addressProbing, m.now, m.now, "", 0
	}
	switch {
	case a.state == addressUp:
		m.renewAddress()
		m.announce()
		return true
	case m.due(m.bounded(a.since.Add(conflictWithin))):
		m.fail("%s", cmp.Or(a.conflict, m.opt.Address+" is in use: a neighbour answers for it"))
	case a.state == addressProbing && !a.probing && m.due(a.at):
		a.probing = true
		m.put(Probe{})
	case a.state == addressTentative && m.every(&a.at, pollEvery):
		a.until = m.lease.until
		m.put(SetAddress{Until: a.until})
	}
	return false
}

func (m *Machine) probed(conflict string) {
	a := &m.address
	switch a.probing = false; {
	case a.state != addressProbing:
	case conflict == "":
		a.state, a.at, a.conflict = addressTentative, m.now, ""
	default:
		if a.conflict == "" {
			m.put(Note{Text: conflict + "; waiting for it to expire"})
		}
		a.conflict, a.at = conflict, m.now.Add(pollEvery)
	}
}

func (m *Machine) addressSet(ev AddressSet) {
	a := &m.address
	switch {
	case a.state < addressTentative:
	case ev.Problem != "" && a.state == addressUp:
		m.giveUp(ev.Problem)
	case ev.Problem != "":
		m.fail("%s", ev.Problem)
	case ev.Usable && a.state == addressTentative:
		a.state, a.at = addressUp, m.now
		m.put(Note{Text: m.opt.Address + " is here now"})
	}
}

// announce tells the neighbours where the addresses are, if that is due.
func (m *Machine) announce() {
	a := &m.address
	interval := time.Second
	if a.announced+1 >= announcements {
		interval = announceEvery
	}
	if m.every(&a.at, interval) {
		a.announced++
		m.put(Announce{})
	}
}

// renewAddress passes each extension of the lease on to the kernel. The kernel takes whole
// seconds, so the driver rounds down, and the addresses could expire while the work goes on. They
// are therefore set once more, when one second reaches just beyond the moment of giving up.
func (m *Machine) renewAddress() {
	const overlap = 50 * time.Millisecond // the kernel may remove an address 20 ms early
	a := &m.address
	neededUntil := m.lease.until.Add(overlap - min(m.scaled(termBefore), killBefore))
	lastSecond := m.due(neededUntil.Add(-time.Second))
	if a.until != m.lease.until || lastSecond != a.toppedUp {
		a.until = m.lease.until
		a.toppedUp = lastSecond
		m.put(SetAddress{Until: a.until})
	}
}

func (m *Machine) removeAddress() {
	if m.address.state >= addressTentative {
		m.put(RemoveAddress{})
	}
	m.address.state = addressOff
}
