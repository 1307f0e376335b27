package blobs

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"
)

func TestAStoreRemembersWhenItHadNoRoomForABlob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLab(t, 1).members[0].store
		s.disk.Space = func(string) (int64, int64, error) { return 1 << 20, 1 << 30, nil }
		if err := s.Room(1); err == nil || s.Refused() != nil {
			t.Fatalf("a look for room gave %v and the refusal %v, want an error and none", err, s.Refused())
		}
		_, _, err := s.Put(bytes.NewReader(someBytes(1, 2*PieceSize)), -1)
		if got := s.Refused(); err == nil || got == nil || !got.Equal(time.Now()) {
			t.Errorf("Put gave %v and the refusal %v, want an error and the present time", err, got)
		}
	})
}
