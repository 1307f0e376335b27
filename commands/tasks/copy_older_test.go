package tasks

import (
	"slices"
	"testing"

	"hb/core/api"
)

func TestOnlyTheOlderWorkersOfItsPoolKeepACopyBack(t *testing.T) {
	machines := []api.Member{
		{Name: "old", Pool: "spot", Version: new("0.12.0")},
		{Name: "older", Pool: "spot", Version: new("0.9.1")},
		{Name: "new", Pool: "spot", Version: new("0.13.0")},
		{Name: "newer", Pool: "spot", Version: new("1.0.0")},
		{Name: "gone", Pool: "spot", Version: new("0.12.0"), Status: "left"},
		{Name: "elsewhere", Pool: "gpu", Version: new("0.12.0")},
	}
	if got, want := olderWorkers(machines, "spot"), []string{"old", "older"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
