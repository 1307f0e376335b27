package locktable

import (
	"slices"
	"strings"

	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// The limits of locks.
const (
	MaxName      = 256    // bytes
	MaxSessions  = 10_000 // of all locks together
	MaxAddresses = 64     // of one service
	MaxReason    = 512    // bytes of the reason for which a service does not run
	MaxCommand   = 256    // bytes of the command line that a session shows

	maxAddressBytes = 80
)

// The kinds of events. Their subject is the lock's name. Only services cause them, except that
// any lock can be lost.
const (
	EventAcquired = "lock-acquired"
	EventReleased = "lock-released"
	EventLost     = "lock-lost"    // the holder's lease has expired
	EventBlocked  = "lock-blocked" // no waiter may take over
)

// A SessionID identifies a client that holds a lock or waits for it.
type SessionID [16]byte

// A View reads the locks.
type View struct {
	// locks is sorted by name. Each has a holder, or else a succession that excludes all of its
	// waiters. Holders have a fence, and stand before the waiters, which have none.
	locks []*wire.Lock
	// sessions has exactly the sessions in locks, each with the name of its lock.
	sessions map[SessionID]string
}

// A Table changes the locks.
type Table struct{ View }

// New returns a table without locks.
func New() Table { return Table{View{sessions: map[SessionID]string{}}} }

// Changes are what a command has done to the table.
type Changes struct {
	Modified bool        // the record of some lock was replaced
	Sessions []SessionID // those that have begun, ended or got their lock
	Events   []subject.Event
}

// An update collects the changes of one command.
type update struct {
	subject.Context
	Changes
	released *wire.LockSession // the holder whose session the command ends, or nil
}

func (u *update) emit(kind string, l *wire.Lock, detail string) {
	u.Events = append(u.Events, subject.Event{Kind: kind, Subject: l.Name, Detail: detail})
}

// All returns the locks, sorted by name.
func (v *View) All() []*wire.Lock { return slices.Clone(v.locks) }

// Session returns a session with its lock, and whether it exists.
func (v *View) Session(id SessionID) (*wire.Lock, *wire.LockSession, bool) {
	name, ok := v.sessions[id]
	if !ok {
		return nil, nil, false
	}
	l := v.find(name)
	i := slices.IndexFunc(l.Sessions, func(s *wire.LockSession) bool { return SessionID(s.Session) == id })
	return l, l.Sessions[i], true
}

// HolderOf returns the first session that holds the lock of a name, or nil.
func (v *View) HolderOf(name string) *wire.LockSession { return Holder(v.find(name)) }

// Holder returns the first session that holds a lock, or nil. The lock may be nil.
func Holder(l *wire.Lock) *wire.LockSession {
	if len(l.GetSessions()) == 0 || l.Sessions[0].Fence == 0 {
		return nil
	}
	return l.Sessions[0]
}

// IsStranger reports whether owners_only keeps a session from counting as a standby of a holder,
// because it belongs to another ordinary user. The holder may be nil, and then has no strangers.
func IsStranger(s, holder *wire.LockSession) bool {
	return holder != nil && s.OwnersOnly && s.User != holder.User
}

// WithoutStrangers returns the sessions of a lock that are no strangers to its holder; see IsStranger.
func WithoutStrangers(l *wire.Lock) []*wire.LockSession {
	holder := Holder(l)
	return slices.DeleteFunc(slices.Clone(l.Sessions), func(s *wire.LockSession) bool { return IsStranger(s, holder) })
}

// find returns the lock of a name, or nil.
func (v *View) find(name string) *wire.Lock {
	if i, found := v.search(name); found {
		return v.locks[i]
	}
	return nil
}

func (v *View) search(name string) (int, bool) {
	return slices.BinarySearchFunc(v.locks, name, func(l *wire.Lock, name string) int { return strings.Compare(l.Name, name) })
}
