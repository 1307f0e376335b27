// Package fsm keeps, as a part of the ledger, the commands and checkpoints of state machines
// that other programs replicate. It interprets neither.
//
// A state machine is a checkpoint and the batches of commands that came after it. The position
// of a batch is its fence. Positions compare only within one history, which begins when the
// machine is created, and again when the cluster is restored or recovered.
//
// Invariants:
//   - A batch is dropped only when a complete checkpoint includes it.
//   - A batch is stored at most once, however often it is sent. Each writer numbers its
//     batches, and the last number of the recent writers is kept (Ongaro 2014, section 6.3).
//     A batch that a forgotten writer may have stored already is refused.
//   - A checkpoint replaces only an older one of the same history.
//   - Checkpoints have limits of their own, so that one can make room for commands.
package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hb/core"
	"hb/core/wire"
)

// The limits of state machines. Those of all together have reserves on top.
const (
	MaxMachines         = 256
	MaxWriters          = 1024      // that one machine remembers
	MaxDataBytes        = 160 << 10 // of a batch, or of a part of a checkpoint
	MaxCommandsBytes    = 16 << 20  // of the batches of one machine
	MaxCheckpointBytes  = 16 << 20
	MaxAllCommandsBytes = 64 << 20
	MaxCheckpointsBytes = 64 << 20

	// batchOverhead is what a batch counts besides its data.
	batchOverhead = 128
	// A checkpoint is due after as many bytes of batches as the last one has, within these bounds.
	minInterval, maxInterval = 128 << 10, MaxCommandsBytes / 4
	// While the batches of all machines total less than roomyBytes, the interval doubles. This
	// halves the cost of checkpoints without letting idle machines fill the shared limit.
	roomyBytes = MaxAllCommandsBytes / 4
)

// A Set holds all state machines. The zero value is empty.
type Set struct {
	list []*machine // by name
}

// A machine is changed in place. Its batches and checkpoints are not, so readers may keep them.
type machine struct {
	*wire.StateMachine
	bytes int // of its batches
}

func sizeOf(b *wire.Batch) int { return len(b.Data) + batchOverhead }

func (s *Set) search(name string) (int, bool) {
	return slices.BinarySearchFunc(s.list, name, func(m *machine, name string) int { return strings.Compare(m.Name, name) })
}

// find returns the machine of a name, or a new one that is empty and not in the set.
func (s *Set) find(name string) *machine {
	if i, ok := s.search(name); ok {
		return s.list[i]
	}
	return &machine{StateMachine: &wire.StateMachine{Name: name}}
}

// after returns the batches that follow a position, and whether the machine has all of them.
func (m *machine) after(history, position uint64) ([]*wire.Batch, bool) {
	i, ok := slices.BinarySearchFunc(m.Batches, position, func(b *wire.Batch, p uint64) int { return cmp.Compare(b.Position, p) })
	if ok && history == m.History {
		return m.Batches[i+1:], true
	}
	return m.Batches, history == m.History && position == m.Checkpoint.GetPosition()
}

// A Summary describes a state machine. If there is none of that name, all but Name is zero.
type Summary struct {
	Name, By string
	History  uint64
	// Position is that of the last batch, and Checkpoint that of the last one in the checkpoint.
	Position, Checkpoint          uint64
	CommandBytes, CheckpointBytes int
}

// Names returns the names of all state machines, sorted.
func (s *Set) Names() (names []string) {
	for _, m := range s.list {
		names = append(names, m.Name)
	}
	return names
}

// Summary describes the state machine of a name.
func (s *Set) Summary(name string) Summary {
	m := s.find(name)
	sum := Summary{
		Name: name, By: m.By, History: m.History, Position: m.Checkpoint.GetPosition(), Checkpoint: m.Checkpoint.GetPosition(),
		CommandBytes: m.bytes, CheckpointBytes: len(m.Checkpoint.GetData()),
	}
	if n := len(m.Batches); n > 0 {
		sum.Position = m.Batches[n-1].Position
	}
	return sum
}

// A Page is what a replica must apply next. It is read only.
type Page struct {
	History uint64
	// Reset says that the replica must first replace its state with Checkpoint, or with its
	// initial state if that is nil.
	Reset      bool
	Checkpoint *wire.Checkpoint
	Batches    []*wire.Batch
}

// pageBytes is the size at which a page takes no more batches.
const pageBytes = 1 << 20

// Page returns the next page for a replica that is at a position of a history.
func (s *Set) Page(name string, history, position uint64) Page {
	m := s.find(name)
	batches, complete := m.after(history, position)
	n := 0
	for size := 0; n < len(batches) && size < pageBytes; n++ {
		size += sizeOf(batches[n])
	}
	page := Page{History: m.History, Reset: !complete, Batches: batches[:n:n]}
	if page.Reset {
		page.Checkpoint = m.Checkpoint
	}
	return page
}

// CheckpointDue reports whether the writer of the batch at a position should store a
// checkpoint. That is one writer in each interval, so that replicas do not all store the same.
func (s *Set) CheckpointDue(name string, position uint64) bool {
	m := s.find(name)
	interval, end, all := min(max(len(m.Checkpoint.GetData()), minInterval), maxInterval), m.bytes, 0
	for _, other := range s.list {
		all += other.bytes
	}
	if all < roomyBytes && interval > minInterval {
		interval *= 2
	}
	for _, b := range slices.Backward(m.Batches) {
		if b.Position <= position {
			return b.Position == position && end/interval != (end-sizeOf(b))/interval
		}
		end -= sizeOf(b)
	}
	return false
}

// Begin gives every machine a new history, because a new epoch may lack batches that
// replicas have applied.
func (s *Set) Begin(epoch core.Epoch) {
	for _, m := range s.list {
		m.History, m.Upload = (m.History+uint64(epoch)<<1)|1, nil
	}
}

// Records returns the machines as they are now, for a snapshot. Later changes do not alter them.
func (s *Set) Records() (records []*wire.StateMachine) {
	for _, m := range s.list {
		records = append(records, &wire.StateMachine{
			Name: m.Name, By: m.By, History: m.History, Checkpoint: m.Checkpoint, Batches: slices.Clip(m.Batches),
			Writers: slices.Clone(m.Writers), Forgotten: m.Forgotten, Upload: m.Upload, UploadNanos: m.UploadNanos,
		})
	}
	return records
}

// Load returns the set that has these records, which it keeps. It fails if they contradict
// each other, or have a position beyond the log index applied.
func Load(records []*wire.StateMachine, applied uint64) (Set, error) {
	var s Set
	for i, r := range records {
		m, last := &machine{StateMachine: r}, r.Checkpoint.GetPosition()
		ok := r.History != 0 && (i == 0 || records[i-1].Name < r.Name) && len(r.Writers) <= MaxWriters &&
			r.Checkpoint.GetSize() == uint64(len(r.Checkpoint.GetData()))
		for _, b := range r.Batches {
			ok, last = ok && b.Position > last, b.Position
			m.bytes += sizeOf(b)
		}
		if !ok || core.Fence(last).Index() > applied {
			return Set{}, fmt.Errorf("the record of the state machine %q is inconsistent", r.Name)
		}
		s.list = append(s.list, m)
	}
	return s, nil
}
