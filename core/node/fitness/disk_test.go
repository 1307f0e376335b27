package fitness

import (
	"testing"
	"time"

	"hb/core"
)

func TestADiskThatDoesNotFinishDegradesTheNode(t *testing.T) {
	var d diskWatch
	at := core.Instant(time.Hour)
	d.append(at, 1)
	if d.stalled(at.Add(stallTimeout)) {
		t.Error("called stalled too early")
	}
	if !d.stalled(at.Add(stallTimeout + 1)) {
		t.Error("an append outstanding for long is not noticed")
	}
	d.append(at.Add(time.Second), 2)
	d.synced(at.Add(stallTimeout), 1)
	if d.stalled(at.Add(stallTimeout + time.Second)) {
		t.Error("progress does not count")
	}
	d.synced(at.Add(2*stallTimeout), 2)
	if d.stalled(at.Add(time.Hour)) {
		t.Error("an idle disk is called stalled")
	}
}
