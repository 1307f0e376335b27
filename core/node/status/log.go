package status

import (
	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/node/requests"
	"hb/core/wire"
)

// FollowLog is answered by LogRecords from an index on (0: the oldest this
// node has), then by an empty Last; with Follow it does not end.
type FollowLog struct {
	request
	From   uint64
	Follow bool
	// Paced holds further records back until a Taken says that the client has read some.
	// If the node has dropped them by then, the last answer is a fault.
	Paced bool
}

// LogRecord is one entry of the log.
type LogRecord struct {
	Index, Term uint64
	Wall        int64
	Kind        string // conf, empty, or commands
	Commands    []*wire.Command
	Text        string // what it does, in words
	Weight      int    // about how many bytes it takes; zero unless the request is Paced
}

// logAhead is the weight of the records that may wait for a paced reader, and recordWeight what
// a record weighs beside its data.
const (
	logAhead     = 32 << 10
	recordWeight = 512
)

// logReader is one client that reads the log.
type logReader struct {
	requests.Pending
	n      *Part
	next   uint64
	follow bool
	end    uint64 // the last index to send, unless it follows
	paced  bool
	unread int  // the weight of the records that a paced client has not taken
	behind bool // entry next was held back for that
}

// Serve tells what this node has of the log and the client has not read.
func (r *logReader) Serve() core.Instant {
	n := r.n
	if r.behind && r.next < n.host.Log().FirstIndex() {
		n.clients.Reply(r.ID, core.Faultf(core.CodeBusy, "the log was read too slowly: this node no longer has entry %d", r.next))
		return core.Never
	}
	if r.follow || !r.behind {
		r.end = n.host.Log().Applied()
	}
	for r.next = max(r.next, n.host.Log().FirstIndex()); r.next <= r.end; r.next++ {
		if r.behind = r.unread >= logAhead; r.behind {
			return core.Never
		}
		if e := n.host.Log().EntryAt(r.next); e != nil {
			record := n.logRecord(e)
			if r.paced {
				record.Weight = recordWeight + len(e.Data)
				r.unread += record.Weight
			}
			n.clients.Stream(r.ID, record)
		}
	}
	if !r.follow {
		n.clients.Reply(r.ID, nil)
	}
	return core.Never
}

// LogTaken makes room for more records to a paced reader.
func (n *Part) LogTaken(client uint64, weight int) {
	for r := range requests.Waiting[*logReader](n.clients) {
		if r.ID == client {
			r.unread -= weight
			return
		}
	}
}

// logRecord decodes an entry for people.
func (n *Part) logRecord(e *raftpb.Entry) LogRecord {
	r := LogRecord{Index: e.GetIndex(), Term: e.GetTerm(), Kind: "commands"}
	if e.GetType() != raftpb.EntryNormal {
		r.Kind, r.Text = "conf", n.confText(e)
		return r
	}
	entry, err := wire.DecodeEntry(e.Data)
	switch {
	case err != nil:
		r.Text = err.Error()
	case len(entry.Commands) == 0:
		r.Kind, r.Text = "empty", "a leader begins its term"
	default:
		r.Wall, r.Commands = entry.WallNanos, entry.Commands
		r.Text = n.commandsText(entry.Commands)
	}
	return r
}
