package schedule

import (
	"testing"

	"hb/core/api"
)

func TestACancelledRunHidesNoFailure(t *testing.T) {
	sc := &api.Schedule{Failing: true, Ended: &api.ScheduleEnd{Status: api.Cancelled}}
	if got, want := stateOf(sc), "cancelled, failing"; got != want {
		t.Errorf("state = %q, want %q", got, want)
	}
}
