package blobs

import (
	"sync"
	"testing"
	"testing/synctest"
)

// Time is virtual, because a member that waits too long for another's piece asks the sender.
func TestManyMembersFetchABlobAndItsSenderGivesItOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const members, size = 12, 40*PieceSize + 3
		l, b := newLab(t, members), someBytes(4, size)
		id := mustPut(t, l.members[0].store, b)
		var group sync.WaitGroup
		for i := 1; i < members; i++ {
			group.Go(func() {
				if err := l.fetch(i, id, 0); err != nil {
					t.Errorf("member %d: %v", i, err)
				} else if err := holds(l.members[i].store, id, b); err != nil {
					t.Errorf("member %d: %v", i, err)
				}
			})
		}
		group.Wait()
		if _, given := l.members[0].Moved(); given != size {
			t.Errorf("the sender gave %d bytes for %d that %d members got", given, size, members-1)
		}
	})
}
