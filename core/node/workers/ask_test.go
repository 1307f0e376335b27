package workers

import (
	"slices"
	"testing"

	"hb/core/wire"
)

func TestAWorkerCanDecodeTheDensestAnswer(t *testing.T) {
	found := slices.Repeat([]*wire.Value{{Key: "ab", Value: []byte("c"), Index: 1, SetNanos: 1 << 60}}, maxAnswerValues+1)
	if _, fault := valuesForWorker(found); fault == nil {
		t.Errorf("got no error for %d values, want a refusal", len(found))
	}
	list, fault := valuesForWorker(found[1:])
	if fault != nil {
		t.Fatal(fault)
	}
	answer := &wire.Envelope{Body: &wire.Envelope_WorkerAnswer{WorkerAnswer: &wire.WorkerAnswer{Values: list}}}
	read, err := wire.DecodeEnvelope(wire.EncodeEnvelope(answer))
	if got := len(read.GetWorkerAnswer().GetValues()); err != nil || got != maxAnswerValues {
		t.Errorf("got %d values and %v, want %d", got, err, maxAnswerValues)
	}
}
