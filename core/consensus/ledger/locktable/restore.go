package locktable

import (
	"encoding/binary"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/subject"
	"hb/core/wire"
)

// RestoreLock is the lock with which a new epoch begins. No client renews its session, so
// the leader ends it after one lease, like that of any holder that has vanished. By then
// all leases of the previous epoch are over.
const RestoreLock = "hb:restore"

// OldLeasesMayLast reports whether a holder from the previous epoch may still be at work.
// Until that is over, no work may begin under a lock or a task's key.
func (v *View) OldLeasesMayLast() bool { return v.find(RestoreLock) != nil }

// Begin grants RestoreLock to a new session on the first leader of an epoch.
func (t *Table) Begin(x subject.Context, epoch core.Epoch, leader core.NodeID) {
	u := update{Context: x}
	if l := t.find(RestoreLock); l != nil { // the backup was taken just after another restore
		t.endSessions(&u, proto.CloneOf(l), func(*wire.LockSession) bool { return true })
	}
	var id SessionID
	binary.BigEndian.PutUint64(id[:], uint64(epoch))
	t.sessions[id] = RestoreLock
	t.store(&u, &wire.Lock{Name: RestoreLock, Sessions: []*wire.LockSession{{Session: id[:], Node: uint64(leader)}}})
}
