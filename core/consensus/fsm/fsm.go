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
//   - A checkpoint has at least the version of everything that it replaces.
//   - Checkpoints have limits of their own, so that one can make room for commands. A state
//     that no checkpoint holds any more can be rewritten, which needs no room for commands.
package fsm

import (
	"cmp"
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

	// Batches of up to smallBytes may exceed the limits of commands by reserveBytes, so that a
	// full machine still takes deletions. Empty ones, which settle unknown outcomes, get twice that.
	smallBytes   = 1 << 10
	reserveBytes = 1 << 20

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
	// The data of Checkpoint and Upload, whose own fields are empty.
	checkpoint, upload chunks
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
	Version                       uint32 // the highest of its commands and its checkpoint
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
	return Summary{
		Name: name, By: m.By, History: m.History, Position: m.position(), Checkpoint: m.Checkpoint.GetPosition(),
		CommandBytes: m.bytes, CheckpointBytes: int(m.Checkpoint.GetSize()), Version: m.Version,
	}
}

func (m *machine) position() uint64 {
	if n := len(m.Batches); n > 0 {
		return m.Batches[n-1].Position
	}
	return m.Checkpoint.GetPosition()
}

// A Page is what a replica must apply next. It is read only.
type Page struct {
	History uint64
	// Reset says that the replica must first replace its state with Checkpoint, or with its
	// initial state if that is nil.
	Reset      bool
	Checkpoint *wire.Checkpoint
	Data       [][]byte // of Checkpoint, in pieces
	Batches    []*wire.Batch
}

// Version returns the highest version in the page.
func (p Page) Version() uint32 {
	version := p.Checkpoint.GetVersion()
	for _, b := range p.Batches {
		version = max(version, b.Version)
	}
	return version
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
		page.Checkpoint, page.Data = m.Checkpoint, m.checkpoint
	}
	return page
}

// CheckpointDue reports whether the writer of the batch at a position should store a
// checkpoint. That is one writer in each interval, so that replicas do not all store the same.
func (s *Set) CheckpointDue(name string, position uint64) bool {
	m := s.find(name)
	size := int(m.Checkpoint.GetSize())
	interval, end, all := min(max(size, minInterval), maxInterval), m.bytes, 0
	for _, other := range s.list {
		all += other.bytes
	}
	if all < roomyBytes && interval > minInterval {
		interval *= 2
	}
	if m.Growing && !near(size, MaxCheckpointBytes) { // so that it is seen near its limit before it is beyond
		interval = min(interval, MaxCheckpointBytes*13/16-size)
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
		m.History, m.Upload, m.upload = (m.History+uint64(epoch)<<1)|1, nil, nil
	}
}
