package control

import (
	"slices"
	"testing"

	"hb/core/wire"
)

func TestOnlyRecordedFactsDiffer(t *testing.T) {
	before := &wire.Circumstances{Version: "0.7.0", Definition: 1, Boot: 1, Kernel: "6.1"}
	after := &wire.Circumstances{Version: "0.7.1", Definition: 2, Boot: 2, Kernel: "6.12"}
	for _, tt := range []struct {
		good, run *wire.Circumstances
		want      []string
	}{
		{before, before, nil},
		{nil, after, nil},
		{before, &wire.Circumstances{Version: "0.7.0"}, nil},
		{before, after, []string{
			"the definition of backup on db has changed", "db was rebooted",
			"the kernel of db went from 6.1 to 6.12", "hb on db went from 0.7.0 to 0.7.1",
		}},
	} {
		var got []string
		run := &wire.Task{Spec: &wire.Spec{Name: "backup"}, Circumstances: tt.run}
		for _, d := range circumstanceChanges("db", &wire.Task{Circumstances: tt.good}, run) {
			got = append(got, d.Text)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("from %v to %v: got %q, want %q", tt.good, tt.run, got, tt.want)
		}
	}
}
