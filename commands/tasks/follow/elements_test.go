package follow

import (
	"bytes"
	"runtime"
	"testing"

	"hb/commands/console"
	"hb/core"
	"hb/core/api"
)

func TestALongLineIsNotCopiedWithEachPiece(t *testing.T) {
	var out bytes.Buffer
	e := &element{label: "1"}
	o := &elementPrinter{c: &console.Console{Stdout: &out}, run: &run{}, all: map[uint32]*element{1: e}}
	piece := bytes.Repeat([]byte("x"), 32<<10)
	const pieces = 1000
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range pieces {
		if err := o.output(1, &api.Output{Stream: "stdout", Data: piece}); err != nil {
			t.Fatal(err)
		}
	}
	runtime.ReadMemStats(&after)
	if took := after.TotalAlloc - before.TotalAlloc; took > 20*pieces*uint64(len(piece)) {
		t.Errorf("a line of %d MiB took %d MiB", pieces*len(piece)>>20, took>>20)
	}
	if err := o.output(1, &api.Output{Stream: "stdout", Data: []byte("\nrest")}); err != nil {
		t.Fatal(err)
	}
	if out.Len() != len("1: \n")+pieces*len(piece) || string(e.partial[0]) != "rest" {
		t.Errorf("%d bytes were printed, and %q is left", out.Len(), e.partial[0])
	}
}

func TestASkippedElementIsNoFailure(t *testing.T) {
	for cause, want := range map[core.Cause]string{core.CauseSkipped: "", core.CauseCancelled: "cancelled, exit 143"} {
		task := &api.Task{Status: api.Cancelled, Exit: new(143), ReasonCause: cause}
		if got := (&elementPrinter{run: &run{record: &api.Task{}}}).failure(task); got != want {
			t.Errorf("%s: got %q, want %q", cause, got, want)
		}
	}
}
