package control

import (
	"testing"

	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/node/work"
	"hb/core/wire"
)

// The short ID of a task must still be unique when its hook appears.
func TestATaskIsInAHookPairBeforeItFails(t *testing.T) {
	for status, want := range map[string]bool{ledger.Queued: true, ledger.Assigned: true, ledger.Failed: true, ledger.Succeeded: false} {
		rows := make([]api.TaskRow, 1)
		task := &wire.Task{Id: make([]byte, 16), Status: status, Spec: &wire.Spec{OnFailure: "page"}}
		server{}.addDetails(t.Context(), rows, []*wire.Task{task}, work.RunsView{})
		if got := rows[0].HookPair; got != want {
			t.Errorf("a task that is %s: got HookPair %v, want %v", status, got, want)
		}
	}
}
