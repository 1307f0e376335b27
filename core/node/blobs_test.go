package node

import (
	"testing"

	"hb/core"
	"hb/core/node/tasks"
)

// A node that has just started, or hears nobody, does not know the last tasks: it must not
// take their files for unused ones.
func TestWithoutAQuorumNobodySaysWhichFilesAreUnused(t *testing.T) {
	crowded(t).fault(tasks.GetBlobs{}, core.CodeNoQuorum)
	if v, is := leadsBusy(t).one(tasks.GetBlobs{}).(tasks.BlobsView); !is || len(v.Wanted) > 0 {
		t.Errorf("of one task without files it says %v", v)
	}
}
