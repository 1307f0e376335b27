package recovery

import (
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestNoRestoreOrRecoveryMakesAWorkerAMember(t *testing.T) {
	m := dataDir(t, 2, 7, 30, 30)
	m.relabel(func(id *wire.Identity, _ *ledger.State) *ledger.State {
		id.Worker = &wire.WorkerState{}
		return ledger.New(lab, "lab")
	})
	if _, err := m.tryLook(); err == nil || codeOf(err) != core.CodeBadInput {
		t.Errorf("recovery: got %v, want bad input", err)
	}
	if _, err := restore(t, m); err == nil || codeOf(err) != core.CodeBadInput {
		t.Errorf("restore: got %v, want bad input", err)
	}
}
