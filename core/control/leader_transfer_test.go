package control

import (
	"net/http"
	"testing"
	"testing/synctest"

	"hb/core/node"
	"hb/core/node/cluster"
	"hb/core/node/lifecycle"
)

func TestATransferSucceedsOnlyIfItsTargetLeads(t *testing.T) {
	for lost, succeeds := range map[int]bool{maxTransfers - 1: true, maxTransfers: false} {
		synctest.Test(t, func(t *testing.T) {
			left := lost
			elections := func(r node.Request) []node.Reply {
				if _, is := r.(lifecycle.TransferLeader); is && left > 0 {
					left--
					return last(cluster.LeaderView{ID: 3, Name: "c"})
				}
				return example(r)
			}
			code, said := raw(t, elections, "POST", "/v1/leader/transfer", `{"to":"b"}`)
			if (code == http.StatusOK) != succeeds || left > 0 {
				t.Errorf("b loses %d elections: got HTTP %d with %d of them left, want success: %v; %s", lost, code, left, succeeds, said)
			}
		})
	}
}
