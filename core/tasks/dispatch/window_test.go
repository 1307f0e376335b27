package dispatch

import (
	"slices"
	"testing"
)

func TestALargeFleetIsFilledInManyShortSteps(t *testing.T) {
	const hosts, tasks = 600, 400
	d := newDesk(t, slices.Repeat([]int{1}, hosts)...)
	array := job()
	array.Array = tasks
	if n := len(d.submit(1, array)); n == 0 || n*hosts > 100_000 {
		t.Errorf("the first step has placed %d tasks among %d hosts, want 1 to 100,000 pairs", n, hosts)
	}
	d.settle()
	if got := len(d.state.OpenGrants()); got != tasks {
		t.Errorf("%d tasks have a host, want %d", got, tasks)
	}
}
