package control

import (
	"reflect"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/wire"
)

func TestTheResultsOfElementsAreCountedByWhereTheyAre(t *testing.T) {
	const up, down, left, forgotten, member = 1, 2, 3, 4, 5
	machines := []status.MemberView{
		{ID: up, Name: "w1", Status: core.Alive},
		{ID: down, Name: "w2", Status: core.Dead},
		{ID: left, Name: "w3", Status: core.Left},
	}
	var tally resultTally
	for name, tt := range map[string]struct {
		node     uint64
		status   string
		result   *wire.Result
		uncopied bool
	}{
		"copied":             {left, ledger.Succeeded, &wire.Result{Copies: 2, Truncated: true}, false},
		"all in its record":  {up, ledger.Succeeded, &wire.Result{StdoutTail: []byte("42\n")}, false},
		"no room":            {up, ledger.Failed, &wire.Result{NotCopied: "no room"}, true},
		"copied in part":     {up, ledger.Succeeded, &wire.Result{Copies: 2, NotCopied: "cannot read b"}, true},
		"from an older hb":   {down, ledger.Succeeded, &wire.Result{Truncated: true}, true},
		"its worker left":    {left, ledger.Succeeded, &wire.Result{NotCopied: "no room"}, true},
		"worker forgotten":   {forgotten, ledger.Succeeded, &wire.Result{NotCopied: "no room"}, true},
		"still runs":         {up, ledger.Assigned, nil, false},
		"its end is unknown": {down, ledger.Unknown, &wire.Result{Lost: true}, false},
		"on a member":        {member, ledger.Succeeded, &wire.Result{Truncated: true}, false},
	} {
		attempt := &wire.Attempt{Node: tt.node, Pool: "spot"}
		if tt.node == member {
			attempt.Pool = ""
		}
		element := &wire.Task{Status: tt.status, Result: tt.result, Attempts: []*wire.Attempt{attempt}}
		if got := tally.add(&wire.Spec{Array: 10}, element); got != tt.uncopied {
			t.Errorf("%s: uncopied is %t", name, got)
		}
	}
	want := &api.ElementResults{HandedOver: 2, Uncopied: 3, OnlyOn: []string{"w1", "w2"}, Lost: 2}
	if got := tally.sums(machines); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
