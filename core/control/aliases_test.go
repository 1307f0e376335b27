package control

import (
	"slices"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/locktable"
	"hb/core/links/linkprobe"
	"hb/core/node"
	"hb/core/node/probe"
)

// Package api may not import the packages that these values come from.
func TestTheConstantsOfTheAPIMatchTheNode(t *testing.T) {
	got := []any{api.Queued, api.Running, api.Assigned, api.Cancelling, api.Succeeded, api.Failed, api.TimedOut, api.Cancelled, api.Unknown,
		api.Held, api.MaxMesh, api.LargePacket, len(api.MintSession()), core.Instance(1)}
	want := []any{ledger.Queued, ledger.Running, ledger.Assigned, ledger.Cancelling, ledger.Succeeded, ledger.Failed, ledger.TimedOut, ledger.Cancelled, ledger.Unknown,
		ledger.Held, probe.MaxMesh, linkprobe.Large, 2 * len(locktable.SessionID{}), node.StartOf(1 << api.CursorInstanceBits)}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
