package recovery

import (
	"bufio"
	"bytes"
	"errors"
	"io"

	"hb/core"
	"hb/core/consensus/history"
	"hb/core/files/blobs"
	"hb/core/text/textfile"
	"hb/core/wire"
)

// MaxSnapshot bounds the ledger in a snapshot. A larger one would fit into no member's memory.
const MaxSnapshot = 1 << 30

// Read reads and checks a snapshot; where names it in errors. It holds only the ledger in memory, and
// not the files of tasks or the older records. A fault has CodeBadInput if the snapshot is cut, changed
// or none at all, and CodeConfig if a newer hb wrote it. An error of r is returned as it is.
func Read(where string, r io.Reader) (*Snapshot, error) {
	source := &countingReader{r: r}
	in := bufio.NewReader(source)
	have, err := blobs.ReadArchive(in, nil)
	if errors.Is(err, wire.ErrMalformed) {
		return nil, malformed(where, err)
	} else if err != nil {
		return nil, err
	}
	s, err := readLedger(where, in)
	if err != nil {
		return nil, err
	}
	s.exportAt = source.n - int64(in.Buffered())
	if _, end := in.Peek(1); end == nil || s.Ledger.HasArchived() {
		s.Older, err = history.Inspect(in, s.Ledger.LastArchived())
	}
	switch {
	case source.err != nil:
		return nil, source.err
	case err != nil:
		return nil, malformed(where, err)
	}
	s.Size = source.n
	s.Files = filesOf(s.Ledger, have)
	return s, nil
}

// Inspect is like Read for a snapshot in memory, which also becomes its Source.
func Inspect(where string, file []byte) (*Snapshot, error) {
	s, err := Read(where, bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	s.Source = bytes.NewReader(file)
	return s, nil
}

// readLedger reads the part of a snapshot that has the ledger and the voters.
func readLedger(where string, in *bufio.Reader) (*Snapshot, error) {
	head, err := in.Peek(in.Size())
	if err != nil && err != io.EOF {
		return nil, err
	}
	// A pipe or device may never end, so only as much is read as the header announces.
	file, err := textfile.ReadFrom(io.LimitReader(in, wire.SnapshotLength(head)), MaxSnapshot)
	if err != nil {
		return nil, err
	}
	raw, err := wire.DecodeSnapshot(file)
	switch {
	case errors.Is(err, wire.ErrVersion):
		return nil, core.Faultf(core.CodeConfig, "%s was written by a newer hb: %v", where, err).WithHint("use the newer hb that wrote it")
	case err != nil:
		return nil, malformed(where, err)
	}
	s := &Snapshot{Where: where, Index: raw.Metadata.GetIndex(), Term: raw.Metadata.GetTerm()}
	if s.Ledger, err = decode(raw.Data, where); err != nil {
		return nil, err
	}
	rows := &Survivor{Ledger: s.Ledger}
	for _, id := range raw.Metadata.GetConfState().GetVoters() {
		s.Voters = append(s.Voters, rows.voter(core.RaftID(id)))
	}
	return s, nil
}

func malformed(where string, err error) error {
	return core.Faultf(core.CodeBadInput, "%s is not a complete snapshot: %v", where, err)
}

// A countingReader counts the bytes that it has read, and remembers an error other than io.EOF.
type countingReader struct {
	r   io.Reader
	n   int64
	err error
}

func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	if err != nil && err != io.EOF {
		c.err = err
	}
	return n, err
}
