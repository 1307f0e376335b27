package daemon

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/daemon/disk"
	"hb/core/node"
	"hb/core/wire"
)

// closeHook is a store that calls a function before it closes.
type closeHook struct {
	disk.Store
	before func()
}

func (s closeHook) Close() error {
	s.before()
	return s.Store.Close()
}

func TestTheWriterDrainsBeforeTheNetworkCloses(t *testing.T) {
	d, fault := open(t.Context(), devOptions(t))
	if fault != nil {
		t.Fatal(fault)
	}
	var portInUse atomic.Bool
	d.writer = d.newWriter(closeHook{d.store, func() {
		conn, err := net.ListenPacket("udp4", d.network.Addr().String())
		portInUse.Store(errors.Is(err, syscall.EADDRINUSE))
		if err == nil {
			_ = conn.Close()
		}
	}})
	ctx, stop := context.WithCancel(t.Context())
	stop()
	if fault := d.run(ctx); fault != nil || !portInUse.Load() {
		t.Errorf("fault %v; the network was open when the writer ended: %v", fault, portInUse.Load())
	}
}

func TestTheHistoryIsSyncedBeforeASnapshot(t *testing.T) {
	d, fault := open(t.Context(), devOptions(t))
	if fault != nil {
		t.Fatal(fault)
	}
	defer d.abandon()
	d.results.Records().Add(ledger.Moved{After: 5, Index: 9})
	meta := wire.Marshal(&raftpb.SnapshotMetadata{Index: new(uint64(9)), Term: new(uint64(1))})
	d.carry(node.SaveSnapshot{Index: 9, Meta: meta, Ledger: ledger.New(core.ClusterID{1}, "test").Version()})
	d.quit()
	d.group.Wait()
	// The node does not run, so nothing but the snapshot can have stored the records.
	if stored := d.results.Records().Status().Have; d.writer.Queued() == 0 || len(stored) == 0 {
		t.Errorf("%d writes are queued, and the history has the indexes %v", d.writer.Queued(), stored)
	}
}
