package node

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// A client for whom more than 65536 answers wait is cut off by the driver: output that was
// printed word by word must wait on the disk before that.
func TestTheOutputOfShortWritesWaitsForItsReader(t *testing.T) {
	const most = 1 << 16
	s := found(t)
	task := submitOne(s, 1)
	s.asked++
	id := s.asked
	s.tell(Asked{ID: id, Body: tasks.FollowOutput{Task: task, Follow: true}})
	piece := bytes.Repeat(spoolRecord(1, "x"), int(s.reads[0].MaxBytes)/len(spoolRecord(1, "x")))
	for chunks := 0; len(s.reads) > 0; chunks++ {
		if chunks == 100 {
			t.Fatal("it is read on, and nobody takes it")
		}
		s.spool(piece, false)
	}
	if waits := len(s.replies[id]); waits == 0 || waits > most {
		t.Fatalf("%d answers wait", waits)
	}
	for _, r := range s.replies[id] {
		s.tell(Taken{ID: id, Weight: r.Body.(tasks.Output).Weight()})
	}
	if len(s.reads) == 0 {
		t.Error("it is not read on when all has been taken")
	}
}

// The runner of a task that is to lose no output hears that its reader is there, also while he
// takes nothing; and no more once he is gone.
func TestAReaderForWhomATaskIsHeldBackIsAnnounced(t *testing.T) {
	for _, noTruncate := range []bool{true, false} {
		s := found(t)
		task := core.MintTaskID(1, [10]byte{1})
		s.one(tasks.Submit{Task: task, Spec: &wire.Spec{Name: "true", Argv: []string{"true"}, NoTruncate: noTruncate}})
		s.asked++
		s.tell(Asked{ID: s.asked, Body: tasks.FollowOutput{Task: task, Follow: true}})
		for len(s.reads) > 0 {
			s.spool(spoolRecord(1, strings.Repeat("x", 32<<10)), false)
		}
		announced := func() (times int) {
			for end := s.now.Add(10 * time.Second); s.now < end; {
				s.now = min(end, max(s.now+1, s.n.Next()))
				for _, f := range s.n.Step(s.now, Tick{}) {
					order, is := f.(RunnerOrder)
					if read, reads := order.Body.(*wire.ToRunner_Read); is && reads && read.Read.Ticket == 0 && read.Read.Reader != 0 {
						times++
					}
				}
			}
			return times
		}
		if times := announced(); times >= 4 != noTruncate || times > 6 {
			t.Errorf("no_truncate %v: announced %d times in ten seconds", noTruncate, times)
		}
		s.tell(Gone{ID: s.asked})
		if times := announced(); times != 0 {
			t.Errorf("announced %d times after he was gone", times)
		}
	}
}
