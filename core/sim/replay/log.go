// Package replay applies recorded logs to the ledger, so that two builds can be compared after
// every entry. Members of two versions must turn one log into one state, and nothing in a running
// cluster would notice if they did not.
//
// The tests of sim/combine record the logs (log.go). Play applies one (play.go), and the result of
// each step gives hashes to compare and lines to read (result.go).
//
// The package uses only what the ledger exports, so it also compiles in the tree of another commit:
// see "scripts/soak same REV --ledger". Its own test compares this build with the hashes of each
// release in testdata/released.
package replay

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"fmt"
	"os"

	"hb/core"
	"hb/core/consensus/ledger"
)

// A Log is a first state, and the steps that follow it.
type Log struct {
	Seed   uint64 // from which it was drawn
	Bounds ledger.SmallBounds
	Start  []byte // the encoded state
	Steps  []Step
}

// A Step is either an entry or a restore.
type Step struct {
	Entry   []byte // an encoded wire.Entry
	Restore *Restore
	Want    Hashes // those of the build that recorded the log
}

// A Restore is what hb snapshot restore or hb recover does to a state.
type Restore struct {
	Now      int64 // Unix time in nanoseconds
	Leader   core.NodeID
	Paused   bool // the cluster begins paused
	GoesBack bool // as with hb recover --before
}

// ReadFile returns the logs that WriteFile has stored.
func ReadFile(name string) ([]Log, error) {
	data, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	var logs []Log
	if err := gob.NewDecoder(r).Decode(&logs); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(logs) == 0 {
		return nil, fmt.Errorf("%s has no logs", name)
	}
	return logs, nil
}

// WriteFile stores logs in a file.
func WriteFile(name string, logs []Log) error {
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	if err := gob.NewEncoder(w).Encode(logs); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	return os.WriteFile(name, data.Bytes(), 0o644)
}
