package api

import (
	"encoding/json"
	"reflect"
	"slices"
	"testing"
	"time"
)

func TestTailOfOlderNodeMayBeTruncated(t *testing.T) {
	for doc, want := range map[string]bool{
		`{"result":{"stdout_tail":"x"}}`:                        true,
		`{"result":{"stdout_tail":"x","tail_truncated":true}}`:  true,
		`{"result":{"stdout_tail":"x","tail_truncated":false}}`: false,
	} {
		var task Task
		if err := json.Unmarshal([]byte(doc), &task); err != nil {
			t.Fatal(err)
		}
		if r := task.Result; r.TailTruncated != want || r.StdoutTail != "x" {
			t.Errorf("%s: got %+v, want TailTruncated %v", doc, r, want)
		}
	}
}

func FuzzResult(f *testing.F) {
	f.Add([]byte(`{"stdout_tail":"x","tail_truncated":false}`))
	f.Add([]byte(`{}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var first, second Result
		if first.UnmarshalJSON(data) != nil {
			return
		}
		encoded, err := json.Marshal(first)
		if err != nil {
			t.Fatal(err)
		}
		if err := second.UnmarshalJSON(encoded); err != nil || !reflect.DeepEqual(first, second) {
			t.Fatalf("%+v came back as %+v, %v", first, second, err)
		}
	})
}

func TestElementsThatHaveNotStartedAreSortedLast(t *testing.T) {
	early := time.Unix(1, 0)
	late := time.Unix(2, 0)
	steps := []Element{{N: 1}, {N: 2, Started: &late}, {N: 3}, {N: 4, Started: &early}}
	slices.SortStableFunc(steps, CompareStarts)
	var got []uint32
	for _, e := range steps {
		got = append(got, e.N)
	}
	if want := []uint32{4, 2, 1, 3}; !slices.Equal(got, want) {
		t.Errorf("got the order %v, want %v", got, want)
	}
}
