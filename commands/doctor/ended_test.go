package doctor

import (
	"testing"

	"hb/core"
)

func TestWhyANodeEndedIsKeptUntilItRunsAgain(t *testing.T) {
	dir := t.TempDir()
	expect := func(wantWhy, wantHint string) {
		t.Helper()
		if why, hint := KeptEnd(dir); why != wantWhy || hint != wantHint {
			t.Errorf("kept: %q, %q; want %q, %q", why, hint, wantWhy, wantHint)
		}
	}
	expect("", "")
	KeepEnd(dir, core.Faultf(core.CodeBadInput, "recovered without this node; in\nepoch 2").WithHint("rejoin"))
	expect("recovered without this node; in epoch 2", "rejoin")
	KeepEnd(dir, core.Faultf(core.CodeBusy, "the directory is in use by process 7")) // by the node that goes on
	expect("recovered without this node; in epoch 2", "rejoin")
	KeepEnd(dir, core.Faultf(core.CodeIO, "the disk failed"))
	expect("the disk failed", "")
	KeepEnd(dir, nil)
	expect("", "")
}
