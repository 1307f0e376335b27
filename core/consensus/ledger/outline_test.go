package ledger

import (
	"iter"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"hb/core/wire"
)

func TestOutlinesShowTheElementsAsTheyWere(t *testing.T) {
	b := windowed(t, 4)
	b.yes(submit(1, lined(3)))
	var scans []iter.Seq[Outline]
	var wants [][]*wire.Task
	for _, n := range []uint32{2, 1, 3} {
		b.run(1, n, 1, exit(int32(n%2)))
		scans = append(scans, Outlines(b.State, tid(1)))
		wants = append(wants, b.Elements(tid(1)))
	}
	same := func(o Outline, want *wire.Task) bool {
		got, err := o.Record(want.Spec)
		return err == nil && o.Status == want.Status && proto.Equal(got, want)
	}
	for i, scan := range scans {
		if got := slices.Collect(scan); !slices.EqualFunc(got, wants[i], same) {
			t.Errorf("after %d ends: got %v, want %v", i+1, got, wants[i])
		}
	}
}

func FuzzParseOutline(f *testing.F) {
	f.Add(wire.Marshal(&wire.Task{Status: Cancelled, Target: 7}))
	f.Add(wire.Marshal(&wire.Task{
		Status: Succeeded, Target: 7, Attempts: []*wire.Attempt{{N: 1, Node: 8}, {N: 2, Node: 9}},
		Result: &wire.Result{StdoutTail: []byte("done"), MaxRssBytes: 1 << 33},
	}))
	f.Add([]byte{taskResultField<<3 | 2, 200})
	f.Fuzz(func(t *testing.T, encoded []byte) {
		ParseOutline(encoded) // must not panic
		record := &wire.Task{}
		err := proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(encoded, record)
		if err != nil || slices.ContainsFunc(record.Attempts, func(a *wire.Attempt) bool { return a.Node == 0 }) {
			return
		}
		got, want := ParseOutline(wire.Marshal(record)), OutlineOf(record)
		if got.Status != want.Status || got.Node != want.Node || got.MaxRSS != want.MaxRSS {
			t.Errorf("got %+v for %v", got, record)
		}
	})
}
