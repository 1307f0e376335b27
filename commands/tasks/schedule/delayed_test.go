package schedule

import (
	"fmt"
	"reflect"
	"testing"

	"hb/core"
	"hb/core/api"
)

func TestEveryDelayedRunIsLookedUp(t *testing.T) {
	var ids []string
	for i := range 30 {
		ids = append(ids, fmt.Sprint(i))
	}
	got := groupByFate(ids, func(id string) (*api.Task, error) {
		if id == "29" {
			return &api.Task{Status: api.Running}, nil
		}
		return &api.Task{Status: api.Cancelled}, nil
	})
	want := map[fate][]string{fateCancelled: ids[:29], fateSpared: {"29"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestARunThatCannotBeLookedUpIsNotCalledCancelled(t *testing.T) {
	got := groupByFate([]string{"a", "b", "c"}, func(id string) (*api.Task, error) {
		if id == "b" {
			return nil, core.Faultf(core.CodeTimeout, "no answer")
		}
		return &api.Task{Status: api.Cancelled}, nil
	})
	want := map[fate][]string{fateCancelled: {"a"}, fateUnknown: {"b", "c"}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestABatchThatHasRunSomewhereIsCancelledOnlyInPart(t *testing.T) {
	run := &api.Task{Status: api.Cancelled, Elements: []api.Element{{Status: api.Succeeded}, {Status: api.Cancelled}}}
	if got := fateOf(run); got != fateRest {
		t.Errorf("got %q, want %q", got, fateRest)
	}
}
