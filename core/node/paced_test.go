package node

import (
	"testing"

	"hb/core/node/tasks"
)

func TestAPacedReaderGetsMoreOutputOnlyAfterItHasRead(t *testing.T) {
	s := found(t)
	task := submitOne(s, 1)
	s.asked++
	id := s.asked
	s.tell(Asked{ID: id, Body: tasks.FollowOutput{Task: task, Follow: true, Paced: true}})
	s.spool(spoolRecord(1, "x"), false)
	if len(s.replies[id]) != 1 || len(s.reads) > 0 {
		t.Fatalf("%d replies wait, and %d more are asked for", len(s.replies[id]), len(s.reads))
	}
	s.tell(Taken{ID: id, Weight: s.replies[id][0].Body.(tasks.Output).Weight()})
	if len(s.reads) != 1 {
		t.Error("no more is asked for after the reply was taken")
	}
}
