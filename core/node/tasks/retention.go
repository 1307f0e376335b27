package tasks

import (
	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/commit"
	"hb/core/wire"
)

// GetBlobs asks which blobs are still needed. Its answer is a [BlobsView], read
// linearizably, because a node that has just restarted may not know the latest tasks.
type GetBlobs struct{ request }

// A BlobsView holds the IDs of the blobs that open tasks and schedules refer to.
type BlobsView struct{ Wanted map[string]bool }

// GetRetention asks for what decides how long this node keeps the output and files of
// tasks. Its answer is a [RetentionView].
type GetRetention struct {
	request
	Brief bool // leave out Records, Schedules and Members
}

// A RetentionView describes this node's ledger at the index Applied.
type RetentionView struct {
	Self      core.NodeID
	Applied   uint64
	Records   ledger.View
	Schedules []*wire.Schedule
	Members   []*wire.Agreed
	Keys      int
	// Ended and Since are the results of ledger.State.EndedRecords.
	Ended int
	Since int64
	// Now is the Unix time in nanoseconds by which results expire, or 0 unless the clocks are known to agree.
	Now int64
}

// handleGetRetention first tries to catch up, once after each start: while this node was down, a task may have
// been submitted that needs results which have expired since.
func (p *Part) handleGetRetention(id uint64, q GetRetention) {
	if q.Brief || p.caughtUp || !p.expires() {
		p.clients.Reply(id, p.retention(q))
		return
	}
	p.commit.Read(func(commit.ReadIndex) {
		p.caughtUp = true
		p.clients.Reply(id, p.retention(q))
	})
}

// expires reports whether this node knows the time well enough to delete by it.
func (p *Part) expires() bool { return !p.view.ClocksDisputed() && !p.view.ClockPending() }

func (p *Part) retention(q GetRetention) RetentionView {
	p.Archive()
	state := p.view.Ledger()
	v := RetentionView{Self: p.view.ID(), Applied: state.Applied(), Keys: state.Keys()}
	v.Ended, v.Since = state.EndedRecords()
	if !q.Brief {
		v.Records, v.Schedules, v.Members = state.View(), state.Schedules(), state.Directory().Members()
	}
	if p.expires() {
		v.Now = p.view.ExpiryWall()
	}
	return v
}
