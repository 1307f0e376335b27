package spool

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/wire"
)

// heldSpool is a spool for whose output there is little room, once others have filled the disk.
func heldSpool(t *testing.T) *Spool {
	s, full := newSpool(filepath.Join(t.TempDir(), "1")), false
	s.first, s.segment = 200, 100
	s.room = func(now int64) int64 {
		if full = full || now > 2000; full {
			return 0
		}
		return 1 << 30
	}
	s.audience = newAudience()
	return s
}

// printed writes so many records, and says when all are there.
func printed(s *Spool, records int) (all []byte, done chan struct{}) {
	done = make(chan struct{})
	for n := range records {
		all = binary.BigEndian.AppendUint32(all, uint32(n))
	}
	go func() {
		defer close(done)
		for n := range records {
			s.Write(1, all[4*n:][:4])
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
			s.audience.heard(7, from)
			synctest.Wait()
			size, _, _ := s.state()
			p, err := readSpool(s.path, from, size, 1000)
			if err != nil || p.skipped > 0 || len(p.data) == 0 {
				t.Fatalf("behind byte %d: %d bytes are missing, %v", from, p.skipped, err)
			}
			from += int64(len(p.data))
			for rest := p.data; len(rest) > 0; rest = rest[headerSize+4:] {
				got = append(got, rest[headerSize:][:4]...)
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
		s.audience.heard(7, 0)
		_, done := printed(s, 1000)
		<-time.After(readerStays - time.Second)
		if isDone(done) {
			t.Error("it does not wait for a reader who is there")
		}
		<-time.After(2 * time.Second)
		if truncated, err := s.End(); !isDone(done) || !truncated || err != nil {
			t.Errorf("its reader is gone, and it has printed all: %v; %v, %v", isDone(done), truncated, err)
		}
		ended := heldSpool(t)
		_, done = printed(ended, 1000)
		synctest.Wait()
		ended.audience.release()
		if truncated, err := ended.End(); !isDone(done) || truncated || err != nil {
			t.Errorf("what was in its pipes when it ended is lost: %v, %v", truncated, err)
		}
	})
}

// brokenSpool returns the spool of an attempt whose disk takes nothing.
func brokenSpool(t *testing.T, e *wire.RunnerExec) *Spool {
	dir := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return New(dir, e)
}

// printLarge writes three times as much as the memory holds, and says when all is there.
func printLarge(s *Spool) (all []byte, done chan struct{}) {
	for n := range 3 * maxOverflow / MaxRecord {
		all = append(all, bytes.Repeat([]byte{byte(n)}, MaxRecord)...)
	}
	done = make(chan struct{})
	go func() {
		defer close(done)
		s.Write(1, all)
	}()
	return all, done
}

func TestAReaderGetsAllOutputWithoutADisk(t *testing.T) {
	for _, isExec := range []bool{false, true} {
		t.Run(fmt.Sprint("exec=", isExec), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := brokenSpool(t, &wire.RunnerExec{NoTruncate: true, Detached: isExec})
				began := time.Now()
				all, done := printLarge(s)
				if isDone(done) {
					t.Fatal("the task has not waited for its reader")
				}
				var got []byte
				for from := int64(0); len(got) < len(all); {
					s.audience.heard(7, from)
					synctest.Wait()
					var out wire.RunnerOutput
					s.readOverflow(&out, from, MaxRecord)
					if out.Skipped > 0 || len(out.Data) == 0 {
						t.Fatalf("behind byte %d: got %d bytes, and %d are missing", from, len(out.Data), out.Skipped)
					}
					from += int64(len(out.Data))
					got = append(got, out.Data[headerSize:]...)
				}
				if !bytes.Equal(got, all) || !isDone(done) || time.Since(began) > 0 {
					t.Errorf("got %d of %d bytes after %v, want all at once", len(got), len(all), time.Since(began))
				}
				if truncated, why := s.End(); !truncated || why == nil {
					t.Errorf("got %v, %v; want a record that says that later readers will miss output", truncated, why)
				}
			})
		})
	}
}

func TestALaterReaderLearnsWhatTheMemoryHasDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := brokenSpool(t, &wire.RunnerExec{NoTruncate: true})
		all, done := printLarge(s)
		<-time.After(readerStays + time.Second)
		if !isDone(done) {
			t.Fatal("the task waits for a reader that never came")
		}
		var out wire.RunnerOutput
		s.readOverflow(&out, 0, MaxRecord)
		if out.Skipped == 0 || !bytes.Equal(out.Data[headerSize:], all[out.At:][:MaxRecord]) {
			t.Errorf("got a gap of %d bytes, and then output that is not that at byte %d", out.Skipped, out.At)
		}
	})
}

func TestExecWaitsForASlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := New(t.TempDir(), &wire.RunnerExec{NoTruncate: true, Detached: true})
		s.disk.first = MaxRecord
		s.disk.segment = MaxRecord
		s.disk.room = func(int64) int64 { return 0 }
		_, done := printLarge(s)
		for range 10 { // for longer than a disk may hang
			s.audience.heard(7, 0)
			<-time.After(readerStays / 2)
		}
		if isDone(done) {
			t.Fatal("the command has not waited for its reader")
		}
		for from := int64(0); !isDone(done); {
			p, err := readSpool(s.path, from, -1, MaxRecord)
			if err != nil || p.skipped > 0 || len(p.data) == 0 {
				t.Fatalf("behind byte %d: got %d bytes, and %d are missing (%v)", from, len(p.data), p.skipped, err)
			}
			from += int64(len(p.data))
			s.audience.heard(7, from)
		}
		if _, why := s.End(); why != nil {
			t.Errorf("the slow reader was taken for a fault of the disk: %v", why)
		}
	})
}

func TestOutputIsKeptForALateReaderWhileTheDiskIsRoomy(t *testing.T) {
	for _, roomy := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := heldSpool(t)
			s.audience = nil // as for a line of a list
			s.isRoomy = func() bool { return roomy }
			_, done := printed(s, 1000)
			if !isDone(done) {
				t.Fatal("the line waits for a reader")
			}
			if truncated, _ := s.End(); truncated == roomy {
				t.Errorf("the disk is roomy: %v, and output was dropped: %v", roomy, truncated)
			}
		})
	}
}
