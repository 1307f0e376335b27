package warnings

import (
	"fmt"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

func TestTheAnswerIsBoundedAndCountsEveryMachine(t *testing.T) {
	var b Board
	for id := range core.NodeID(2000) {
		pool := ""
		if id >= 1000 {
			pool = "spot"
		}
		list := []*wire.Warning{{Code: "disk-full", What: "full", Value: new(float64(2000 - id))}}
		for i := range 20 {
			if pool != "" {
				list = append(list, &wire.Warning{Code: fmt.Sprint("a", id, i)})
			}
		}
		b.Put(1, id+1, pool, list)
	}
	shared := b.Shared(1)
	if len(shared) != MaxPerCode+MaxPerPool {
		t.Fatalf("got %d warnings, want %d", len(shared), MaxPerCode+MaxPerPool)
	}
	machines := 0
	for _, s := range shared {
		if s.Warning.Code == "disk-full" {
			machines += 1 + int(s.More)
		}
	}
	if machines != 2000 {
		t.Errorf("%d machines with a full disk are counted, want 2000", machines)
	}
	if member, worker := shared[0].Node, shared[MaxPerCode].Node; member != 1000 || worker != 2000 {
		t.Errorf("the machines %d and %d come first, want those with the fullest disks", member, worker)
	}
	if size := proto.Size(&wire.Explained{Warnings: shared}); size > 2000 {
		t.Errorf("the answer has %d bytes", size)
	}
}

func TestManyWarningsOfOneCodeHideNoOther(t *testing.T) {
	var list []*wire.Warning
	for range 2 * MaxPerMachine {
		list = append(list, &wire.Warning{Code: "tasks-user"})
	}
	got := bounded(append(list, &wire.Warning{Code: "credentials-end"}))
	if len(got) != MaxPerMachine || got[1].Code != "credentials-end" {
		t.Errorf("got %v, want %d with credentials-end", got, MaxPerMachine)
	}
}

func TestTheWarningsOfASilentMachineExpireAndAreFreed(t *testing.T) {
	var b Board
	now := core.Instant(time.Hour)
	b.Put(now, 1, "", []*wire.Warning{{Code: "config"}})
	if before, after := b.Shared(now.Add(Expiry-1)), b.Shared(now.Add(Expiry)); len(before) != 1 || len(after) != 0 {
		t.Errorf("got %v before the expiry and %v after it, want one and none", before, after)
	}
	b.Sweep(b.Next())
	if len(b.reports) != 0 || b.Next() != core.Never {
		t.Errorf("%d reports are left, and the next sweep is at %v", len(b.reports), b.Next())
	}
}
