package dispatch

import (
	"fmt"
	"maps"
	"testing"
)

func TestUrgentTasksLeaveTheReserveToAlarms(t *testing.T) {
	d := jammed(t)
	for n := range 7 {
		spec := job()
		spec.By, spec.Urgent = "root", n > 0 // they pass the first
		d.submit(2+n, spec)
		d.settle()
	}
	d.do(Led{})
	d.hear(1, 1, 0)
	for i, user := range []string{"alice", "alice", "bob", "bob", "carol"} {
		d.raiseAlarms(user, fmt.Sprint("alarm", i), "failed:*", 1)
	}
	if _, users := d.inReserve(); !maps.Equal(users, map[string]int{"root": 4, "alice": 2, "bob": 2}) {
		t.Errorf("beside the slots run %v", users)
	}
}
