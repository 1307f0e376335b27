package blobs

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	"hb/core/delta"
)

func TestADeltaUsesOnlyWhatItsUserHasSent(t *testing.T) {
	s, then := Open(t.TempDir()), time.Unix(1e9, 0)
	anns, bobs, next := mustPut(t, s, archive(t, "secret", then)), mustPut(t, s, someBytes(1000, 1<<20)), archive(t, "other", then)
	s.Sent("ann", anns)
	s.Sent("bob", bobs)
	size := int64(len(next))
	bases, chunks := s.Offer("ann", size)
	var d bytes.Buffer
	if err := delta.Encode(&d, bytes.NewReader(next), chunks); err != nil || len(bases) != 1 || d.Len() > 64<<10 {
		t.Fatalf("a delta of %d bytes against %v: %v", d.Len(), bases, err)
	}
	patch := func(sender string, bases ...ID) ([]byte, error) {
		r, err := s.Patch(sender, bases, size, bytes.NewReader(d.Bytes()))
		if err != nil {
			return nil, err
		}
		got, err := io.ReadAll(r)
		return got, errors.Join(err, r.Close())
	}
	if got, err := patch("ann", anns); err != nil || !bytes.Equal(got, next) {
		t.Errorf("ann gets %d of %d bytes: %v", len(got), size, err)
	}
	if bases, _ := s.Offer("bob", size); len(bases) != 1 || bases[0] != bobs {
		t.Errorf("bob is offered %v", bases)
	}
	for _, id := range []ID{anns, bobs, {1}} { // the same answer, whether or not it is here
		if _, err := patch("bob", id); err == nil || err.Error() != delta.Stale().Error() {
			t.Errorf("bob names %v: %v", id, err)
		}
	}
}

func TestAUsersNewestUploadIsAlwaysABase(t *testing.T) {
	s := Open(t.TempDir())
	const size = 1 << 20
	for i := range maxRelatives {
		s.Sent("ann", mustPut(t, s, someBytes(1, size+i)))
	}
	newest := mustPut(t, s, someBytes(2, size+100_000))
	s.Sent("ann", newest)
	if bases, _ := s.Offer("ann", size); len(bases) == 0 || bases[0] != newest {
		t.Errorf("the bases are %v, want %v first", bases, newest)
	}
}
