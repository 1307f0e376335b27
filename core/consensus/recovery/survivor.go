package recovery

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/replog"
	"hb/core/consensus/store"
	"hb/core/machinekit/mark"
	"hb/core/wire"
)

// Survivor is what one data directory holds.
type Survivor struct {
	Where    string // the directory
	Name     string // the node's, as the log has it; else its ID
	Identity *wire.Identity
	// Term and Index are those of the last entry, agreed or not; Commit is how
	// far the log is known to be agreed, Snapshot what its snapshot covers.
	Term, Index, Commit, Snapshot uint64
	// Written is the Unix time of the last entry with commands, in nanoseconds, or 0.
	Written int64
	// Ledger is what the log means with all of its entries, or with those before Panic.Index.
	Ledger *ledger.State
	// Panic is not nil if a bug keeps an entry from being applied.
	Panic *PanicError
	// Voters are those who vote if all entries count.
	Voters []Voter
	// Void says that the log is damaged, so that the node will vote under its raft
	// ID no more; Doubt is up to where the torn last write may have gone: it elects
	// nobody whose log ends before.
	Void                  bool
	DoubtTerm, DoubtIndex uint64
	// Remarks say what is wrong with the directory.
	Remarks []string
	// Marks records the rare branches of a recovery of this survivor; nil outside the simulator.
	Marks *mark.Set

	log *store.Restored
}

// Voter is one of those who vote.
type Voter struct {
	Raft       core.RaftID
	Name, Addr string // the ID and "", when the directory in the log has no row
}

// Look reads a data directory as a node would, and leaves no trace in it. The error is a
// *core.Fault.
func Look(files store.FS) (*Survivor, error) {
	copied, err := store.Copy(files)
	if err != nil {
		return nil, err
	}
	st, found, err := store.Open(copied)
	if err != nil {
		return nil, err
	}
	defer st.Close()
	s := &Survivor{Where: files.Path(""), Identity: found.Identity, Remarks: found.Remarks, log: found}
	if found.Identity == nil || found.Identity.Worker != nil || len(found.Identity.Cluster) != len(core.ClusterID{}) {
		return nil, core.Faultf(core.CodeBadInput, "%s is not the data directory of a member", s.Where)
	}
	if found.Damaged != nil {
		s.Void = true
		s.Remarks = append(s.Remarks, fmt.Sprintf("the log is damaged, and only its readable part is used: %v", found.Damaged))
	}
	if found.Doubt != nil {
		s.DoubtTerm, s.DoubtIndex = found.Doubt.Term, found.Doubt.Index
		s.Remarks = append(s.Remarks, fmt.Sprintf("the log's last write, up to entry %d, was cut short: what it contained is missing", found.Doubt.Index))
	}
	if err := s.load(); err != nil {
		return nil, err
	}
	s.Name = s.nameOf(core.NodeID(s.Identity.Node))
	if own, told := s.Epoch(), core.Epoch(s.Identity.Epoch); own != told {
		s.Remarks = append(s.Remarks, fmt.Sprintf("a recovery to epoch %v was not finished; the log is still of epoch %v", told, own))
	}
	return s, nil
}

// Moved returns the records that the log of a data directory moves to the history, up to an entry
// that is committed. A node may be running there.
func Moved(files store.FS, upTo uint64) (ledger.Moved, error) {
	copied, err := store.Copy(files)
	if err != nil {
		return ledger.Moved{}, err
	}
	st, found, err := store.Open(copied)
	if err != nil {
		return ledger.Moved{}, err
	}
	if err := st.Close(); err != nil || found.Snapshot == nil {
		return ledger.Moved{}, err
	}
	s := &Survivor{Where: files.Path(""), log: found}
	if err := s.replay(upTo + 1); err != nil {
		return ledger.Moved{}, err
	}
	moved, _ := s.Ledger.TakeMoved()
	return moved, nil
}

// load fills in what the log says.
func (s *Survivor) load() error {
	found := s.log
	if found.Snapshot == nil { // it has just joined
		s.Ledger = ledger.Empty(core.ClusterID(s.Identity.Cluster), s.Identity.ClusterName, core.Epoch(s.Identity.Epoch))
		return nil
	}
	meta := found.Snapshot.GetMetadata()
	s.Term, s.Index, s.Snapshot = meta.GetTerm(), meta.GetIndex(), meta.GetIndex()
	s.Commit = max(found.Hard.GetCommit(), s.Snapshot)
	err := s.replay(math.MaxUint64)
	if errors.As(err, &s.Panic) {
		s.Remarks = append(s.Remarks, s.Panic.Error())
		err = s.replay(s.Panic.Index)
	}
	if err != nil {
		return err
	}
	s.Written = s.Ledger.Wall()
	for _, raw := range found.Entries {
		if raw.GetIndex() <= s.Snapshot {
			continue
		}
		s.Term, s.Index = raw.GetTerm(), raw.GetIndex()
		if raw.GetIndex() <= s.Ledger.Applied() {
			continue
		}
		if e, err := decodeEntry(raw); err == nil && len(e.Commands) > 0 {
			s.Written = e.WallNanos
		}
	}
	conf, err := replog.ConfAfter(found.Snapshot, found.Entries)
	if err != nil {
		return core.Faultf(core.CodeBadInput, "%s: %v", s.Where, err)
	}
	for _, id := range slices.Concat(conf.GetVoters(), conf.GetVotersOutgoing()) {
		if v := s.voter(core.RaftID(id)); !slices.Contains(s.Voters, v) {
			s.Voters = append(s.Voters, v)
		}
	}
	return nil
}

// replay sets Ledger to the snapshot with the entries before the index end. It leaves Ledger
// unchanged if it returns an error.
func (s *Survivor) replay(end uint64) error {
	state, err := decode(s.log.Snapshot.Data, s.Where)
	if err != nil {
		return err
	}
	for _, raw := range s.log.Entries {
		index := raw.GetIndex()
		if index <= s.log.Snapshot.GetMetadata().GetIndex() || index >= end {
			continue
		}
		e, err := decodeEntry(raw)
		if err != nil {
			return core.Faultf(core.CodeBadInput, "%s: entry %d: %v", s.Where, index, err)
		}
		if err := ledger.Understood(e); err != nil {
			return core.Faultf(core.CodeConfig, "%s: entry %d: %v", s.Where, index, err).WithHint("use the newer hb that wrote it")
		}
		if err := applyEntry(state, index, e); err != nil {
			return err
		}
	}
	s.Ledger = state
	return nil
}

// decodeEntry returns the commands of an entry. A change of the voters has none.
func decodeEntry(raw *raftpb.Entry) (*wire.Entry, error) {
	if raw.GetType() != raftpb.EntryNormal {
		return &wire.Entry{}, nil
	}
	return wire.DecodeEntry(raw.Data)
}

// decode reads the body of a snapshot; where says whose it is.
func decode(body []byte, where string) (*ledger.State, error) {
	state, err := ledger.Decode(body)
	switch {
	case errors.Is(err, wire.ErrVersion):
		return nil, core.Faultf(core.CodeConfig, "%s was written by a newer hb: %v", where, err).WithHint("use the newer hb that wrote it")
	case err != nil:
		return nil, core.Faultf(core.CodeBadInput, "%s cannot be read: %v", where, err)
	}
	return state, nil
}

// Epoch is the epoch of the log.
func (s *Survivor) Epoch() core.Epoch { return s.Ledger.Epoch() }

// Cluster is the cluster of the log.
func (s *Survivor) Cluster() core.ClusterID { return s.Ledger.Cluster() }

// Votes says whether the directory's own node votes.
func (s *Survivor) Votes() bool {
	return slices.ContainsFunc(s.Voters, func(v Voter) bool { return uint64(v.Raft) == s.Identity.Raft })
}

// alone says that the node decides alone: nothing keeps it from starting.
func (s *Survivor) alone() bool {
	return len(s.Voters) == 1 && s.Votes() && core.Epoch(s.Identity.Epoch) == s.Epoch()
}

// elects says whether this node can vote for one with another's log.
func (s *Survivor) elects(o *Survivor) bool {
	return !s.Void && (s.DoubtTerm < o.Term || s.DoubtTerm == o.Term && s.DoubtIndex <= o.Index)
}

// behind says whether another log goes further (Raft §5.4.1).
func (s *Survivor) behind(o *Survivor) bool {
	return s.Term < o.Term || s.Term == o.Term && s.Index < o.Index
}

func (s *Survivor) nameOf(id core.NodeID) string {
	if m, ok := s.Ledger.Directory().Member(id); ok {
		return m.Row.Name
	}
	return id.String()
}

func (s *Survivor) voter(raft core.RaftID) Voter {
	for _, m := range s.Ledger.Directory().Members() {
		if core.RaftID(m.Row.Raft) == raft {
			return Voter{Raft: raft, Name: m.Row.Name, Addr: m.Row.Addr}
		}
	}
	return Voter{Raft: raft, Name: raft.String()}
}
