package history

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func TestTheDensestRecordIsStoredAndExported(t *testing.T) {
	m := newMember(t)
	spec := job("dense")
	spec.Argv = append(spec.Argv, make([]string, ledger.MaxSpecBytes/2-100)...)
	id := m.run(spec, 0)
	m.apply(expiryOf(id, m.now).Commands...)
	if _, inLedger := m.state.Task(id); inLedger {
		t.Fatal("the record has not moved to the history")
	}
	m.restart()
	peer := m.peer()
	peer.check(peer.records.Import(m.export()))
	for name, member := range map[string]*member{"stored": m, "imported": peer} {
		if got := member.task(id).GetSpec(); !proto.Equal(got, spec) {
			t.Errorf("%s: got a spec with %d words, want %d", name, len(got.GetArgv()), len(spec.Argv))
		}
	}
}

func TestAnExportTakesTheLargestPart(t *testing.T) {
	pieces := make([]uint32, wire.MaxPieces)
	for i := range pieces {
		pieces[i] = uint32(i)
	}
	attempt := &wire.Attempt{
		Why:    strings.Repeat("x", ledger.KeepWhy),
		Has:    slices.Repeat([]*wire.Share{{Name: strings.Repeat("x", wire.MaxName), Pieces: pieces}}, wire.MaxAmounts),
		Result: &wire.Result{Error: strings.Repeat("x", ledger.KeepTail)},
	}
	element := &wire.Task{Id: make([]byte, len(core.TaskID{})), Attempts: slices.Repeat([]*wire.Attempt{attempt}, ledger.KeepAttempts)}
	size := partRecords * proto.Size(element)

	// The header suffices to see whether the reader would take so much.
	header := binary.BigEndian.AppendUint32([]byte{partFrame, 0}, uint32(size))
	if _, _, err := readFrame(bytes.NewReader(header)); !errors.Is(err, io.EOF) {
		t.Errorf("a part of %d bytes: got %v, want the reader to ask for its content", size, err)
	}
}
