package ledger

import (
	"hb/core/consensus/ledger/authority"
	"hb/core/consensus/ledger/directory"
	"hb/core/consensus/ledger/subject"
	"hb/core/consensus/ledger/valuetable"
	"hb/core/wire"

	"hb/core/consensus/ledger/locktable"
)

// Directory returns the readers of the directory.
func (s *State) Directory() *directory.View { return &s.directory.View }

// Authority returns the readers of the tokens, credentials and keys.
func (s *State) Authority() *authority.View { return &s.authority.View }

// Locks returns the readers of the locks.
func (s *State) Locks() *locktable.View { return &s.locks.View }

// Values returns the readers of the values.
func (s *State) Values() *valuetable.View { return &s.values.View }

// context returns what a subject may know while it applies the command of o.
func (s *State) context(o *Outcome) subject.Context {
	return subject.Context{
		Features: s.features,
		Fence:    o.Fence,
		Wall:     s.wall,
		User:     o.Command.GetUser(),
		Admin:    o.Command.GetAdmin(),
		NameOf:   s.directory.NameOf,

		OwnersOnly: o.Command.GetOwnersOnly(),
	}
}

func (o *Outcome) addEvents(events []subject.Event) {
	for _, ev := range events {
		o.Events = append(o.Events, Event(ev))
	}
}

func (o *Outcome) addLockChanges(c locktable.Changes) {
	o.Locked = o.Locked || c.Modified
	o.Sessions = append(o.Sessions, c.Sessions...)
	o.addEvents(c.Events)
}

func (o *Outcome) setLockResult(c locktable.Changes, verdict *wire.Verdict) {
	o.Verdict = verdict
	o.addLockChanges(c)
}
