package control

import (
	"fmt"
	"testing"
)

func TestAWatcherNeverGoesBack(t *testing.T) {
	w := valueWatcher{newest: map[string]Value{}, reverted: map[string]string{}}
	for _, c := range []struct {
		what, cluster, applied, index, want string
	}{
		{"the first view", "a", "20", "15", "15 []"},
		{"its node starts with an older log", "a", "12", "10", "nothing"},
		{"and catches up", "a", "21", "21", "21 []"},
		{"a restore", "a", "5000", "10", "21 [x]"},
		{"which is told once", "a", "5001", "10", "21 []"},
		{"an older node replays", "", "", "11", "21 []"},
		{"the key is set again", "a", "5002", "5002", "5002 []"},
		{"another cluster", "b", "3", "2", "2 []"},
	} {
		v := &Values{Cluster: text(c.cluster), Applied: text(c.applied), Values: []Value{{Key: "x", Index: c.index}}}
		fresh, err := w.take(v)
		got := "nothing"
		if fresh {
			got = fmt.Sprint(v.Values[0].Index, " ", v.Reverted)
		}
		if err != nil || got != c.want {
			t.Errorf("%s: got %s, %v; want %s", c.what, got, err, c.want)
		}
	}
}
