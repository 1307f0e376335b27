package hold

import (
	"cmp"
	"fmt"
	"time"

	"hb/core"
)

// The defaults of Checks.
const (
	DefaultCheckEvery = time.Second
	DefaultCheckLimit = 5 * time.Second
)

const (
	// failuresAllowed is how many checks in a row may fail without consequence.
	failuresAllowed = 1
	// startsWithin is how long a command may take until its check first passes.
	startsWithin = time.Minute
)

// Checks describes the commands that a holder runs again and again.
type Checks struct {
	// Health tests the command while that runs. Without a command it tests the
	// machine, which asks for the lock only while it passes.
	Health string
	// Ready tests, while the client waits, whether it could take over.
	Ready string
	// Every is the pause between two runs, and Limit how long one may take. Zero
	// means the default.
	Every, Limit time.Duration
}

func (c *Checks) setDefaults() {
	c.Every, c.Limit = cmp.Or(c.Every, DefaultCheckEvery), cmp.Or(c.Limit, DefaultCheckLimit)
}

// checker is the state of one repeated check.
type checker struct {
	at         core.Instant // when the next run is due
	wanted     bool         // the result of the running check counts
	passes     bool         // the last run has passed
	failures   int          // in a row
	graceUntil core.Instant // failures before this do not count
}

// checksMachine reports whether the health check is independent of the lock.
func (m *Machine) checksMachine() bool { return m.opt.Checks.Health != "" && m.opt.Command == "" }

func (m *Machine) runChecks() {
	// A command that the user is stopping would fail its check, and get a second SIGTERM.
	runs := m.phase == holding && m.procs[Command].running && !m.lease.suspended && !m.quit
	m.runCheck(Check, &m.check, m.opt.Checks.Health != "" && (runs || m.checksMachine() && m.phase < stopping))
	m.runCheck(Ready, &m.ready, m.opt.Checks.Ready != "" && m.phase == waiting)
}

func (m *Machine) runCheck(role Role, c *checker, needed bool) {
	switch {
	case !needed:
		c.wanted = false
		m.kill(role)
	case !m.procs[role].running && m.due(c.at):
		c.wanted = true
		m.start(role)
		m.procs[role].killAt = m.now.Add(m.opt.Checks.Limit)
	}
}

// checked takes the result of a check. killed says that it ran out of time.
func (m *Machine) checked(ev Exited, killed bool) {
	c, name := &m.check, m.opt.Checks.Health
	if ev.Role == Ready {
		c, name = &m.ready, m.opt.Checks.Ready
	}
	if !c.wanted {
		return
	}
	if killed {
		ev.Failure = fmt.Sprintf("it took longer than %v", core.FormatDuration(m.opt.Checks.Limit))
	}
	passed := c.passes
	c.at, c.passes = m.now.Add(m.opt.Checks.Every), ev.Failure == ""
	if ev.Role == Ready && passed != c.passes {
		m.lease.stale = true
		if c.passes {
			m.put(Note{Text: "ready to take over"})
		}
	}
	if c.passes {
		c.failures, c.graceUntil = 0, 0
		m.unfit.commandFails = m.unfit.commandFails && ev.Role != Check
	} else if m.now >= c.graceUntil {
		c.failures++
		m.checkFailed(ev, c.failures, fmt.Sprintf("the check %s failed: %s", name, ev.Failure))
	} else {
		m.unfit.commandFails = true
	}
}

// checkFailed acts on the nth failure in a row. What the check printed goes to the
// user alone, not into the reason that the whole cluster can read.
func (m *Machine) checkFailed(ev Exited, n int, text string) {
	switch {
	case ev.Role == Check && m.phase != idle && n > failuresAllowed:
		m.unfit.commandFails = !m.checksMachine()
		m.giveUp(text)
	case m.phase == idle && n > failuresAllowed && !m.opt.Wait && !m.round.worked:
		m.fail("%s was not taken: %s", m.opt.Address, text)
		return
	case n > 1:
		return
	case ev.Role == Ready:
		m.put(Note{Text: "not ready to take over: " + text})
	case m.phase == idle:
		m.put(Note{Text: "not asking for " + m.opt.Address + ": " + text, Warn: true})
	default:
		m.put(Note{Text: text, Warn: true})
	}
	if ev.Output != "" {
		m.put(Note{Text: "the check printed: " + ev.Output})
	}
}
