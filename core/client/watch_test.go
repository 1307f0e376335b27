package client

import (
	"fmt"
	"testing"

	"hb/core/api"
)

func TestAWatcherNeverGoesBack(t *testing.T) {
	w := valueWatcher{newest: map[string]api.Value{}, reverted: map[string]string{}}
	for _, c := range []struct {
		what, cluster, applied, index, want string
	}{
		{"the first view", "a", "20", "15", "15 []"},
		{"its node starts with an older log", "a", "12", "10", "nothing"},
		{"and catches up", "a", "21", "21", "21 []"},
		{"a restore", "a", "5000", "10", "21 [x]"},
		{"which is told once", "a", "5001", "10", "21 []"},
		{"its node has lost its log", "a", "", "11", "nothing"},
		{"the key is set again", "a", "5002", "5002", "5002 []"},
		{"another cluster", "b", "3", "2", "2 []"},
	} {
		v := &api.Values{Cluster: new(c.cluster), Applied: new(c.applied), Values: []api.Value{{Key: "x", Index: c.index}}}
		if c.applied == "" {
			v.Applied = nil
		}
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
