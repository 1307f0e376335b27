package runnerd

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// heldSpool is a spool for whose output there is little room, once others have filled the disk.
func heldSpool(t *testing.T) *spool {
	s, full := newSpool(filepath.Join(t.TempDir(), "1")), false
	s.first, s.segment = 200, 100
	s.room = func(now int64) int64 {
		if full = full || now > 2000; full {
			return 0
		}
		return 1 << 30
	}
	s.hold()
	return s
}

// printed writes so many records, and says when all are there.
func printed(s *spool, records int) (all []byte, done chan struct{}) {
	done = make(chan struct{})
	for n := range records {
		all = binary.BigEndian.AppendUint32(all, uint32(n))
	}
	go func() {
		defer close(done)
		for n := range records {
			s.write(1, all[4*n:][:4])
		}
	}()
	return all, done
}

func isDone(done chan struct{}) bool {
	synctest.Wait()
	select {
	case <-done:
		return true
	default:
		return false
	}
}

func TestATaskIsHeldBackForASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := heldSpool(t)
		all, done := printed(s, 1000)
		if isDone(done) {
			t.Fatal("it has printed all, for which there is no room")
		}
		var got []byte
		for from := int64(0); len(got) < len(all); {
			<-time.After(readerStays / 2)
			s.heard(7, from)
			synctest.Wait()
			size, _, _ := s.state()
			p, err := readSpool(s.path, from, size, 1000)
			if err != nil || p.skipped > 0 || len(p.data) == 0 {
				t.Fatalf("behind byte %d: %d bytes are missing, %v", from, p.skipped, err)
			}
			from += int64(len(p.data))
			for rest := p.data; len(rest) > 0; rest = rest[spoolHeader+4:] {
				got = append(got, rest[spoolHeader:][:4]...)
			}
		}
		if !bytes.Equal(got, all) || !isDone(done) {
			t.Errorf("%d bytes of %d were read", len(got), len(all))
		}
	})
}

func TestATaskGoesOnWhenItsReaderIsGoneOrItHasEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := heldSpool(t)
		s.heard(7, 0)
		_, done := printed(s, 1000)
		<-time.After(readerStays - time.Second)
		if isDone(done) {
			t.Error("it does not wait for a reader who is there")
		}
		<-time.After(2 * time.Second)
		if truncated, err := s.end(); !isDone(done) || !truncated || err != nil {
			t.Errorf("its reader is gone, and it has printed all: %v; %v, %v", isDone(done), truncated, err)
		}
		ended := heldSpool(t)
		_, done = printed(ended, 1000)
		synctest.Wait()
		ended.release()
		if truncated, err := ended.end(); !isDone(done) || truncated || err != nil {
			t.Errorf("what was in its pipes when it ended is lost: %v, %v", truncated, err)
		}
	})
}
