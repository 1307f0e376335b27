package recovery

import (
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/wire"
)

// Snapshot is a snapshot that people took away.
type Snapshot struct {
	Where       string
	Index, Term uint64
	Size        int64 // of the file, in bytes
	Voters      []Voter
	Ledger      *ledger.State
	Older       history.Contents // the records of tasks that had left the ledger
	exportAt    int64            // where those begin in the file
	Files       Files
	// Source is the snapshot's file. Restore reads the files of tasks and the older records from it.
	Source io.ReaderAt
	// Authority sees to it that the node holds the key of the cluster's authority.
	Authority Authority
	// Tags are set, as by hb tag, if no member has run in the directory yet.
	Tags map[string]string
}

// Lacks describes the records and files that the snapshot should have and does not, or returns "".
func (s *Snapshot) Lacks() string {
	var parts []string
	if s.Older.Fetching {
		parts = append(parts, "older records of ended tasks, which the member that saved it had not got from the others yet")
	}
	if s.Older.LostUntil != 0 {
		parts = append(parts, "some records of ended tasks from before "+core.Stamp(s.Older.LostUntil)+", which the cluster has lost")
	}
	if s.Older.Thinned {
		parts = append(parts, "some records of ended tasks, which the member that saved it had deleted early for lack of room")
	}
	return strings.Join(append(parts, s.Files.lacks()...), "; and ")
}

// Records returns the number of records of tasks in the snapshot.
func (s *Snapshot) Records() int { return s.Ledger.Records() + int(s.Older.Records) }

// LacksMoreThan reports whether an earlier snapshot may have records or files that s lacks, other
// than those that have expired.
func (s *Snapshot) LacksMoreThan(earlier *Snapshot) bool {
	stillToCome := s.Older.Fetching && (!earlier.Older.Fetching || s.Records() < earlier.Records())
	gone := s.Older.Thinned && !earlier.Older.Thinned || s.Older.LostUntil > earlier.Older.LostUntil
	return s.Files.lacksAnyOf(earlier.Files) || earlier.Records() > 0 && (stillToCome || gone)
}

// Restored says what became of a restored snapshot.
type Restored struct {
	Kept  string // where the directory's old content is; "" if there was none
	Epoch core.Epoch
	Index uint64
	Node  core.NodeID
	// NewMember reports that no member has run in the directory, so that it has got Snapshot.Tags.
	NewMember bool
	// Tags are all that such a directory now sets. They include those of an earlier restore.
	Tags map[string]string
}

// Review lists what a restore at the time now does with tasks and schedules.
func (s *Snapshot) Review(now time.Time) Review { return review(s.Ledger, now, false) }

// Words explains that to whoever must decide, a paragraph each.
func (s *Snapshot) Words(now time.Time) []string {
	index := beginIndex(s.Ledger.Epoch(), s.Ledger.Wall(), s.Index, now)
	words := append(s.Review(now).Words(), fenceWarnings(s.Ledger.Wall(), index, now)...)
	if lacks := s.Lacks(); lacks != "" {
		words = append(words, "The snapshot lacks "+lacks+".")
	}
	if len(s.Files.missing) > 0 {
		words = append(words, "These cannot run unless a member that joins still has their files. Add such a schedule again with hb schedule add, and cancel and submit such a task again.")
	}
	return words
}

// Restore makes a data directory that of the only voter of the snapshot's
// cluster, in a new epoch. A directory of another cluster is refused, with
// CodeBadInput; one of the same keeps its node ID; an empty one gets one.
func (s *Snapshot) Restore(files store.FS, now time.Time, r *rand.Rand) (*Restored, error) {
	st, found, err := store.Open(files)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	last, term, epoch := s.Index, s.Term, s.Ledger.Epoch()
	id := found.Identity
	if id.GetWorker() != nil {
		return nil, core.Faultf(core.CodeBadInput, "%s belongs to a worker, which cannot become a member", files.Path("")).
			WithHint("move that directory away, or name another with --data")
	}
	if id != nil && len(id.Cluster) > 0 {
		if cluster := s.Ledger.Cluster(); core.ClusterID(id.Cluster) != cluster {
			return nil, core.Faultf(core.CodeBadInput, "%s is a snapshot of cluster %s (%v); %s belongs to %s (%x)", s.Where,
				s.Ledger.Name(), cluster, files.Path(""), id.ClusterName, id.Cluster).WithHint("name the right snapshot, or another directory with --data; or stop the node and move its directory away")
		}
		// The new epoch comes after all that this directory knows of, too.
		last, term = max(last, position(found)), max(term, found.Hard.GetTerm())
		if told := core.Epoch(id.Epoch); told.Number() > epoch.Number() {
			epoch = told
		}
	}
	out := &Restored{Epoch: epoch.Next(r.Uint64()), Index: max(beginIndex(s.Ledger.Epoch(), s.Ledger.Wall(), s.Index, now), last+laterJump)}
	if err := s.Files.restore(s.Source, files.Path("blobs")); err != nil {
		return nil, core.Faultf(core.CodeIO, "the files of tasks cannot be stored: %v", err)
	}
	node, err := s.Authority.settle(s.Ledger, core.NodeID(id.GetNode()))
	if err != nil {
		return nil, err
	}
	if id = proto.CloneOf(id); id == nil {
		if id = (&wire.Identity{Format: 1, Node: uint64(node)}); node == 0 {
			id.Node = mint(r)
		}
	}
	neverStarted := found.Snapshot != nil && len(found.Entries) == 0 // since an earlier restore
	out.NewMember = len(id.Cluster) == 0 || neverStarted && s.Ledger.Directory().Find(core.NodeID(id.Node)) == nil
	if out.NewMember {
		out.Tags = map[string]string{}
		maps.Copy(out.Tags, id.Tags)
		maps.Copy(out.Tags, s.Tags)
		id.Tags = out.Tags
	}
	cluster := s.Ledger.Cluster()
	id.Cluster, id.ClusterName, id.Raft, id.Epoch = cluster[:], s.Ledger.Name(), mint(r), uint64(out.Epoch)
	out.Node = core.NodeID(id.Node)
	s.Ledger.Begin(out.Epoch, out.Index, out.Node, core.RaftID(id.Raft))
	ledger.Abandon(s.Ledger)
	ledger.RevokeAllTokens(s.Ledger)
	if err := endMayHaveRun(s.Ledger, now.UnixNano()); err != nil {
		return nil, err
	}
	if err := s.restoreHistory(files.Path(""), out.Node); err != nil {
		return nil, core.Faultf(core.CodeIO, "the older records of tasks cannot be stored: %v", err)
	}
	if found.Identity != nil {
		out.Kept, err = write(files, st, id, s.Ledger, term+1)
		return out, err
	}
	if err := st.SaveSnapshot(alone(id, s.Ledger, term+1), out.Index+1, true); err != nil {
		return nil, err
	}
	return out, st.SaveIdentity(id) // last: it makes the directory a member's
}

// restoreHistory adds the snapshot's older records to the history in a data directory.
func (s *Snapshot) restoreHistory(dataDir string, self core.NodeID) error {
	if s.exportAt == s.Size {
		return nil
	}
	return changeHistory(dataDir, s.Ledger.Cluster(), self, func(h *history.Tasks) error {
		moved, _ := s.Ledger.TakeMoved()
		h.Add(moved)
		return h.Import(io.NewSectionReader(s.Source, s.exportAt, s.Size-s.exportAt))
	})
}

// KeepRecords adds to the history in a data directory the records that left the ledger while the
// furthest log was read, and the earlier ones that only that survivor has. Call it before Carry.
func (p *Plan) KeepRecords(dataDir string) error {
	moved, _ := p.From.Ledger.TakeMoved()
	if moved.Index == 0 {
		return nil
	}
	err := changeHistory(dataDir, p.From.Ledger.Cluster(), core.NodeID(p.Own.Identity.GetNode()), func(h *history.Tasks) error {
		h.Add(moved)
		after, upTo, err := h.Missing()
		if err == nil && after < upTo && p.From != p.Own {
			// The node asks the members that join again for what cannot be read, or reports it as lost.
			_ = copyRecords(h, p.From.Where, after, moved.Index)
		}
		return err
	})
	if err != nil {
		return core.Faultf(core.CodeIO, "the older records of tasks cannot be stored: %v", err)
	}
	return nil
}

// copyRecords imports the records that left the ledger at the indexes in (after, upTo] from
// the history in another data directory.
func copyRecords(to *history.Tasks, dataDir string, after, upTo uint64) error {
	db := history.OpenReadOnly(dataDir)
	r, w := io.Pipe()
	var exporting sync.WaitGroup
	exporting.Go(func() { w.CloseWithError(history.NewTasks(db).Export(w, after, upTo)) })
	err := errors.Join(to.Import(r), r.Close())
	exporting.Wait()
	return errors.Join(err, db.Close())
}

func changeHistory(dataDir string, cluster core.ClusterID, self core.NodeID, change func(*history.Tasks) error) error {
	db := history.Open(dataDir, func(string) {}) // the node says what it lacks after a repair
	records := history.NewTasks(db)
	records.SetSelf(self)
	err := db.Claim(cluster[:])
	if err == nil {
		err = change(records)
	}
	return errors.Join(err, db.Close())
}

// position is the last index that a directory knows of.
func position(found *store.Restored) uint64 {
	last := found.Snapshot.GetMetadata().GetIndex()
	if n := len(found.Entries); n > 0 {
		last = max(last, found.Entries[n-1].GetIndex())
	}
	if found.Doubt != nil {
		last = max(last, found.Doubt.Index)
	}
	return last
}

// forgottenStarts is more than a node is ever started between a backup of its
// directory and the day the backup is put back.
const forgottenStarts = 1 << 16

// Rejoin puts a member's log and identity aside, deleting nothing, so that its
// node joins its cluster anew, under the same node ID and a new raft ID.
func Rejoin(files store.FS, r *rand.Rand) (*wire.Identity, error) {
	st, found, err := store.Open(files)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	old := found.Identity
	if old == nil || len(old.Cluster) == 0 {
		return nil, core.Faultf(core.CodeBadInput, "%s is not the data directory of a member: this machine can join as it is", files.Path(""))
	}
	if err := st.SetAside(); err != nil {
		return nil, err
	}
	again, empty, err := store.Open(files)
	if err != nil {
		return nil, err
	}
	defer again.Close()
	if err := again.SkipStarts(forgottenStarts); err != nil {
		return nil, err
	}
	// The journal went aside, too, and what it knew of earlier starts.
	since := uint32(empty.Instance) + forgottenStarts + 1
	id := &wire.Identity{Format: 1, Node: old.Node, Raft: mint(r), JournalSince: since, Tags: old.Tags, DroppedTags: old.DroppedTags}
	return id, again.SaveIdentity(id)
}
