package space

import (
	"strings"
	"testing"
)

func TestTwoWritersDoNotCountOnTheSameSpace(t *testing.T) {
	usage := Usage{Total: Amount{2000 << 20, 2000}, Free: Amount{400 << 20, 102}}
	budget := Budget{usage: func(string) (Usage, error) { return usage, nil }}
	a, b := budget.Begin(""), budget.Begin("")
	for i, step := range []struct {
		who  *Reservation
		need Amount
		want string
	}{
		{a, Amount{300 << 20, 1}, ""},
		{b, Amount{1, 1}, "400 MiB are free, of which 100 are reserved"},
		{a, Amount{0, 2}, ""},
		{b, Amount{1, 1}, "102 inodes are free"},
		{a, Amount{}, ""},
		{b, Amount{300 << 20, 2}, ""},
	} {
		if err := step.who.Next(step.need); (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("step %d: got %v, want %q", i, err, step.want)
		}
	}
}

func TestAFileSystemWithoutInodesHasRoom(t *testing.T) {
	if err := (Usage{Total: Amount{Bytes: 100}, Free: Amount{Bytes: 50}}).Check(Amount{1, 1}); err != nil {
		t.Error(err)
	}
}
