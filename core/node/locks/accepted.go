package locks

import (
	"slices"

	"hb/core/locks/lock"
	"hb/core/wire"
)

// accepted holds the requests and releases that this leader has accepted in a term and not yet
// applied. A client keeps the ID of its session when it returns, so several of them can be on
// their way for one session, and each acts on whatever the earlier ones have left.
type accepted struct {
	term     uint64
	commands map[lock.Session][]*wire.Command
}

// Accepted records that this leader has accepted c for its log.
func (p *Part) Accepted(c *wire.Command) {
	session, ok := sessionOf(c)
	if !ok {
		return
	}
	if term := p.view.Log().Term(); p.accepted.commands == nil || p.accepted.term != term {
		p.accepted = accepted{term: term, commands: map[lock.Session][]*wire.Command{}}
	}
	p.accepted.commands[session] = append(p.accepted.commands[session], c)
}

// Settled records that c has been applied or dropped.
func (p *Part) Settled(c *wire.Command) {
	session, ok := sessionOf(c)
	if !ok {
		return
	}
	rest := slices.DeleteFunc(p.accepted.commands[session], func(other *wire.Command) bool {
		return other.Proposer == c.Proposer && other.Id == c.Id
	})
	if len(rest) == 0 {
		delete(p.accepted.commands, session)
		return
	}
	p.accepted.commands[session] = rest
}

// isEnding reports whether a release of a session is on its way. The session is then not renewed,
// because the proposer may forget the release in a restart.
func (p *Part) isEnding(id []byte) bool {
	if len(id) != len(lock.Session{}) {
		return false
	}
	return slices.ContainsFunc(p.unsettled(lock.Session(id)), func(c *wire.Command) bool { return c.GetReleaseLock() != nil })
}

// isRequested reports whether a request for a session is on its way.
func (p *Part) isRequested(session lock.Session) bool {
	return slices.ContainsFunc(p.unsettled(session), func(c *wire.Command) bool { return c.GetAcquireLock() != nil })
}

func (p *Part) unsettled(session lock.Session) []*wire.Command {
	if p.accepted.term != p.view.Log().Term() {
		return nil
	}
	return p.accepted.commands[session]
}

// sessionOf returns the session that c requests or releases, if any.
func sessionOf(c *wire.Command) (lock.Session, bool) {
	id := c.GetReleaseLock().GetSession()
	if acquire := c.GetAcquireLock(); acquire != nil {
		id = acquire.Session
	}
	if len(id) != len(lock.Session{}) {
		return lock.Session{}, false
	}
	return lock.Session(id), true
}
