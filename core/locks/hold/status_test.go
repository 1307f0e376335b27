package hold

import (
	"strings"
	"testing"
)

func TestAHolderHasStartedOnceItWaitsOrWorks(t *testing.T) {
	b := newBench(t, Options{Command: "job", Standby: "replica", Wait: true})
	want := func(text string, started bool) {
		t.Helper()
		if got, is := b.m.Status(); !strings.Contains(got, text) || is != started {
			t.Errorf("Status() = %q, %v; want %q, %v", got, is, text, started)
		}
	}
	want("no answer", false)
	b.step(Queued{})
	want("not free", true)
	b.renew()
	want("taking over", false)
	b.step(Exited{Role: Standby})
	want("holding", true)

	b = newBench(t, Options{Address: "10.0.0.9", Checks: Checks{Health: "probe"}, Wait: true})
	b.step(Exited{Role: Check, Failure: "exit status 1"})
	want("probe fails", true)
}
