package client

import (
	"errors"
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
