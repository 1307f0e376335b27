package blobs

import (
	"testing"
	"testing/synctest"
)

func TestACopyCountsAsProgressAfterItsClientHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLab(t, 2)
		blob := someBytes(4, 3*PieceSize)
		id := mustPut(t, l.members[0].store, blob)
		if err := l.members[0].Keep(t.Context(), id, l.members[1].at); err != nil {
			t.Fatal(err)
		}
		if _, all := l.members[0].Metered(ID{}); all < int64(len(blob)) {
			t.Errorf("%d bytes were counted, want at least %d", all, len(blob))
		}
	})
}
