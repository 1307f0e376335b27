package status

import (
	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// FollowLog asks for the applied entries from the index From on, or from the oldest that
// this node has if that is later. The replies are one LogRecord each, and then nil. With
// Follow, new entries are sent as they are applied, and there is no last reply.
type FollowLog struct {
	request
	From   uint64
	Follow bool
	// Paced limits the records in flight: further ones wait until LogTaken reports that
	// the client has read some. If they are compacted by then, the last reply is a fault.
	Paced bool
}

// A LogRecord is one entry of the log.
type LogRecord struct {
	Index, Term uint64
	Wall        int64
	Kind        string // conf, empty or commands; or gap, if entries are gone and no later one shows that
	Commands    []*wire.Command
	Facts       []CommandFacts // of each command
	Text        string         // a description for people
	Weight      int            // its approximate size in bytes; 0 unless the request is Paced
}

const (
	// maxUnread is the weight of unread records at which a paced reader is held back.
	maxUnread = 32 << 10
	// recordWeight is the weight of a record without its data.
	recordWeight = 512
)

// A logReader is an open FollowLog.
type logReader struct {
	requests.Pending
	part   *Part
	next   uint64 // the next index to send
	follow bool
	end    uint64 // the last index to send; it grows if follow is set
	paced  bool
	unread int  // the weight of the records that a paced client has not read
	behind bool // entry next is held back because too much is unread
}

// Serve sends the applied entries that the client lacks, as far as pacing allows.
func (r *logReader) Serve() core.Instant {
	p := r.part
	if r.behind && r.next < p.host.Log().FirstIndex() {
		p.clients.Reply(r.ID, core.Faultf(core.CodeBusy, "the log was read too slowly: this node no longer has entry %d", r.next))
		return core.Never
	}
	if r.follow || !r.behind {
		r.end = p.host.Log().Applied()
	}
	first := p.host.Log().FirstIndex()
	if r.next != 0 && r.next < first && r.next <= r.end && first > r.end {
		p.clients.Stream(r.ID, LogRecord{Index: first - 1, Kind: "gap", Text: "this node has deleted the entries up to this one"})
	}
	for r.next = max(r.next, first); r.next <= r.end; r.next++ {
		if r.behind = r.unread >= maxUnread; r.behind {
			return core.Never
		}
		if e := p.host.Log().EntryAt(r.next); e != nil {
			record := p.logRecord(e)
			if r.paced {
				record.Weight = recordWeight + len(e.Data)
				r.unread += record.Weight
			}
			p.clients.Stream(r.ID, record)
		}
	}
	if !r.follow {
		p.clients.Reply(r.ID, nil)
	}
	return core.Never
}

// LogTaken records that the client of a paced FollowLog has read records of this weight.
func (p *Part) LogTaken(client uint64, weight int) {
	for r := range requests.Waiting[*logReader](p.clients) {
		if r.ID == client {
			r.unread -= weight
			return
		}
	}
}

// logRecord decodes and describes an entry.
func (p *Part) logRecord(e *raftpb.Entry) LogRecord {
	r := LogRecord{Index: e.GetIndex(), Term: e.GetTerm(), Kind: "commands"}
	if e.GetType() != raftpb.EntryNormal {
		r.Kind, r.Text = "conf", p.confText(e)
		return r
	}
	entry, err := wire.DecodeEntry(e.Data)
	switch {
	case err != nil:
		r.Text = err.Error()
	case len(entry.Commands) == 0:
		r.Kind, r.Text = "empty", "a leader begins its term"
		if p.host.Log().EntryAt(r.Index-1).GetTerm() == r.Term {
			r.Text = "the leader checks which voters store entries"
		}
	default:
		r.Wall, r.Commands = entry.WallNanos, entry.Commands
		r.Text, r.Facts = p.commandsText(entry.Commands), p.factsOf(r.Index, entry.Commands)
	}
	return r
}
