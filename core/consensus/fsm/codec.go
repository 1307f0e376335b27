package fsm

import (
	"bytes"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"hb/core"
	"hb/core/wire"
)

// chunks are bytes in pieces. Large pieces are shared with log entries, snapshots and readers,
// and never changed.
type chunks [][]byte

// minChunk is the size from which sharing a piece is cheaper than copying it.
const minChunk = 4 << 10

func (c chunks) size() (n int) {
	for _, b := range c {
		n += len(b)
	}
	return n
}

// add appends pieces. It may replace the last element of c, but changes no bytes.
func (c *chunks) add(pieces ...[]byte) {
	for _, b := range pieces {
		if n := len(*c); n > 0 && len(b) < minChunk && len((*c)[n-1]) < minChunk {
			(*c)[n-1] = append((*c)[n-1], b...)
		} else if len(b) > 0 {
			*c = append(*c, slices.Clip(b))
		}
	}
}

// addField appends a length-delimited field of a protocol buffer, unless it is empty.
func (c *chunks) addField(number protowire.Number, value chunks) {
	if size := value.size(); size > 0 {
		c.add(protowire.AppendVarint(protowire.AppendTag(nil, number, protowire.BytesType), uint64(size)))
		c.add(value...)
	}
}

// Share makes the large data of an entry's commands point into the entry's encoding, which the
// log keeps anyway. raw must never change. Data that is a small part of it stays a copy, so as
// not to keep the rest alive.
func Share(e *wire.Entry, raw []byte) {
	share := func(data *[]byte) {
		if n := len(*data); n >= minChunk && n >= cap(raw)/4*3 {
			if at := bytes.Index(raw, *data); at >= 0 {
				*data = raw[at : at+n : at+n]
			}
		}
	}
	for _, c := range e.Commands {
		if b := c.GetChangeStateMachine().GetBatch(); b != nil {
			share(&b.Data)
		} else if part := c.GetChangeStateMachine().GetCheckpoint(); part != nil {
			share(&part.Data)
		}
	}
}

// Freeze returns the set as it is now, only for Encode. Later changes do not alter it.
func (s *Set) Freeze() (frozen Set) {
	for _, m := range s.list {
		frozen.list = append(frozen.list, &machine{checkpoint: m.checkpoint, upload: slices.Clone(m.upload), StateMachine: &wire.StateMachine{
			Name: m.Name, By: m.By, History: m.History, Checkpoint: m.Checkpoint, Batches: m.Batches,
			Writers: slices.Clone(m.Writers), Forgotten: m.Forgotten, Upload: m.Upload, UploadNanos: m.UploadNanos,
			Version: m.Version, Growing: m.Growing, CheckpointFailure: m.CheckpointFailure, ReplicaFailure: m.ReplicaFailure,
		}})
	}
	return frozen
}

// The numbers in hb.proto of the fields that lead to data.
const (
	ledgerMachines                                   = 1100
	machineCheckpoint, machineBatches, machineUpload = 4, 5, 8
	batchData, checkpointData                        = 4, 6
)

// Encode returns the field state_machines of a wire.Ledger, in pieces. It copies no large data.
func (s *Set) Encode() [][]byte {
	var all chunks
	for _, m := range s.list {
		record := chunks{wire.Marshal(&wire.StateMachine{Name: m.Name, By: m.By, History: m.History})}
		record.addField(machineCheckpoint, encodeCheckpoint(m.Checkpoint, m.checkpoint))
		for _, b := range m.Batches {
			record.addField(machineBatches, encodeBatch(b))
		}
		record.add(wire.Marshal(&wire.StateMachine{Writers: m.Writers, Forgotten: m.Forgotten}))
		record.addField(machineUpload, encodeCheckpoint(m.Upload, m.upload))
		record.add(wire.Marshal(&wire.StateMachine{
			UploadNanos: m.UploadNanos, Version: m.Version, Growing: m.Growing, CheckpointFailure: m.CheckpointFailure, ReplicaFailure: m.ReplicaFailure,
		}))
		all.addField(ledgerMachines, record)
	}
	return all
}

func encodeCheckpoint(c *wire.Checkpoint, data chunks) (out chunks) {
	if c != nil {
		out.add(wire.Marshal(c))
		out.addField(checkpointData, data)
	}
	return out
}

func encodeBatch(b *wire.Batch) chunks {
	out := chunks{wire.Marshal(&wire.Batch{Writer: b.Writer, Number: b.Number, Position: b.Position, Version: b.Version})}
	out.addField(batchData, chunks{b.Data})
	return out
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
		m.checkpoint, m.upload = takeData(r.Checkpoint), takeData(r.Upload)
		s.list = append(s.list, m)
	}
	return s, nil
}

// takeData moves the data out of a checkpoint, which may be nil.
func takeData(c *wire.Checkpoint) (data chunks) {
	if c != nil {
		data.add(c.Data)
		c.Data = nil
	}
	return data
}
