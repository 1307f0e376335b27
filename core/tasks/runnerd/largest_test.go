package runnerd

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core/tasks/runnerlink"
	"hb/core/wire"
	"hb/netutil/stream"
)

func TestTheLargestAndDensestOrdersReachTheRunner(t *testing.T) {
	largest := &wire.RunnerExec{Fence: 1 << 20, PublicName: "{}", Argv: [][]byte{bytes.Repeat([]byte("x"), stream.MaxFrame)}}
	if err := runnerlink.CheckExec(largest); err == nil {
		t.Fatal("CheckExec accepts more than a frame")
	}
	over := proto.Size(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: largest}}) - stream.MaxFrame
	largest.Argv[0] = largest.Argv[0][over:]
	densest := &wire.RunnerExec{Fence: 2 << 20, Argv: make([][]byte, 300_000)} // as in an hb.toml of 1 MiB
	densest.Argv[0] = []byte("/no/such/program")

	w := newWorkshop(t)
	for name, e := range map[string]*wire.RunnerExec{"largest": largest, "densest": densest} {
		if err := runnerlink.CheckExec(e); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: e}})
		r := w.result()
		if !r.Unstarted || r.Error == "" || proto.Size(r) > 3*tailLength {
			t.Errorf("%s: got exit %d and the error %.80q in %d bytes, want a short result of a failed start", name, r.Exit, r.Error, proto.Size(r))
		}
	}
}

func TestALongErrorKeepsItsReason(t *testing.T) {
	w := newWorkshop(t)
	w.start(spec{argv: []string{strings.Repeat("x", 60<<10)}})
	got := w.result().Error
	if len(got) > tailLength || !strings.Contains(got, "x: ") {
		t.Errorf("got %d bytes that end in %q, want at most %d with the reason", len(got), got[max(0, len(got)-60):], tailLength)
	}
}
