package client

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hb/core"
)

func TestAJobIsRefusedIfALineMakesItsCommandTooLong(t *testing.T) {
	job := Job{Argv: slices.Repeat([]string{"{}"}, 150), Lines: [][]byte{[]byte("short"), make([]byte, 120_000)}}
	err := job.Prepare()
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || fault.Code != core.CodeBadInput || !strings.Contains(fault.Message, "line 2 would have 18000000 bytes") {
		t.Errorf("got %v, want bad input that names line 2 and its size", err)
	}
}

func TestAnInputFileThatCannotFitIsNotSent(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "sparse"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := file.Truncate(core.MaxBlobSize + 1); err != nil {
		t.Fatal(err)
	}
	job := Job{Argv: []string{"true"}, Stdin: file}
	if err := job.Prepare(); err != nil {
		t.Fatalf("got %v from Prepare, want no error, because a dry run sends nothing", err)
	}
	err = new(Client).Upload(t.Context(), &job) // this client can reach no node
	fault, ok := errors.AsType[*core.Fault](err)
	if !ok || fault.Code != core.CodeBadInput || !strings.Contains(fault.Message, "limit 64 GiB") {
		t.Errorf("got %v, want bad input that names the limit of 64 GiB", err)
	}
}
