package handover

import (
	"bytes"
	"slices"
	"testing"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestALeavePassesOnWhatARetryOrAFetchNeeds(t *testing.T) {
	files, lines := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	spec := &wire.Spec{Files: &wire.Blob{Id: files}, Items: &wire.Blob{Id: lines}}
	for status, want := range map[string][][]byte{
		ledger.Succeeded: {lines},
		ledger.Failed:    {files, lines},
		ledger.Cancelled: {files, lines},
	} {
		got := endedBlobsOf(&wire.Task{Spec: spec, Status: status})
		slices.SortFunc(got, bytes.Compare)
		if !slices.EqualFunc(got, want, bytes.Equal) {
			t.Errorf("%s: got %x, want %x", status, got, want)
		}
	}
}
