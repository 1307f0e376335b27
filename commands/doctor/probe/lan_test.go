package probe

import (
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/wire"
)

func TestAClusterIsKnownByItsIDInEveryEpoch(t *testing.T) {
	whole := core.ClusterID{0xab, 7: 0xcd}
	text := whole.String()
	for _, epoch := range []core.Epoch{0, core.Epoch(0).Next(0), core.Epoch(7).Next(0xfedcba987654)} {
		said := epoch.String()
		tag, id := namesOf(api.Cluster{ID: &text, Epoch: &said})
		if tag != wire.TagOf(whole, epoch).String() || id != text[:16] {
			t.Errorf("epoch %v: %s and %s", epoch, tag, id)
		}
	}
	if tag, id := namesOf(api.Cluster{}); tag+id != "" {
		t.Errorf("no cluster: %s and %s", tag, id)
	}
}
