package ledger

import (
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/wire"
)

// lined is an array with a line for each of its elements.
func lined(n uint32) *wire.Spec {
	s := array(n, 0)
	s.Items = &wire.Blob{Id: make([]byte, blobID), Size: uint64(n)}
	return s
}

func windowed(t *testing.T, window int) *book {
	b := newBook(t)
	b.State.bounds.window = window
	b.up(1)
	return b
}

func TestElementsAreOpenedAsOthersEnd(t *testing.T) {
	b := windowed(t, 3)
	b.yes(submit(1, lined(7)))
	for done, n := range []uint32{2, 1, 4, 3, 5, 7, 6} {
		if open := len(b.QueuedTasks()); open != min(3, 7-done) {
			t.Fatalf("%d have ended, and %d are open", done, open)
		}
		o := b.run(1, n, 1, exit(int32(n)%2))
		if opened := slices.ContainsFunc(o.Also, func(t *wire.Task) bool { return t.N == uint32(done)+4 }); opened != (done < 4) {
			t.Fatalf("with end %d comes %v", done+1, o.Also)
		}
		if done == 3 {
			bounds := b.State.bounds
			b.State = reloaded(b)
			b.State.bounds = bounds
		}
	}
	b.wantStatus(1, Failed, "4 of 7 did not succeed")
	var order []uint32
	for after := 0; after < 7; after += 2 {
		for _, e := range b.EndedElements(tid(1), after, 2) {
			order = append(order, e.N)
		}
	}
	if count, over, _ := b.Ended(tid(1)); !over || count != 7 || !slices.Equal(order, []uint32{2, 1, 4, 3, 5, 7, 6}) {
		t.Fatalf("%d have ended, in the order %v", count, order)
	}
	if again := reloaded(b); again.EndedElements(tid(1), 2, 1)[0].N != 4 {
		t.Fatal("a snapshot forgets the order")
	}
}

func TestElementsAreListedAsTheyWereWhenAskedFor(t *testing.T) {
	b := windowed(t, 4)
	b.yes(submit(1, lined(3)))
	b.run(1, 2, 1, exit(0))
	lists := []func() []*wire.Task{b.ElementsLater(tid(1), 0, MaxItems)}
	b.run(1, 1, 1, exit(0))
	b.run(1, 3, 1, exit(0))
	lists = append(lists, b.ElementsLater(tid(1), 0, MaxItems), b.ElementsLater(tid(9), 0, MaxItems))
	b.yes(expire(1))
	for i, want := range []string{"queued succeeded queued ", "succeeded succeeded succeeded ", ""} {
		got := ""
		for _, e := range lists[i]() {
			got += e.Status + " "
		}
		if got != want {
			t.Errorf("list %d is %q, not %q", i, got, want)
		}
	}
}

func TestNothingIsOpenedAfterACancelOrTooManyFailures(t *testing.T) {
	b := windowed(t, 2)
	b.yes(submit(1, lined(5)))
	b.run(1, 1, 1, exit(0))
	b.yes(cancel(1))
	if p := b.wantStatus(1, Cancelled, "cancelled by ann"); p.Elements != 3 || b.Open() != 0 {
		t.Fatalf("it is %v, and %d are open", p, b.Open())
	}
	few := lined(9)
	few.MaxFailures = 2
	b.yes(submit(2, few))
	f := b.yes(assignTo(ElementID(tid(2), 2), 1, 1, 1)).Fence
	b.run(2, 1, 1, exit(1))
	b.run(2, 3, 1, exit(1))
	if b.wantStatus(2, Running, ""); len(b.QueuedTasks()) != 0 {
		t.Fatalf("%v still wait", b.QueuedTasks())
	}
	b.yes(finishOf(ElementID(tid(2), 2), f, exit(0)))
	b.wantStatus(2, Failed, "2 of 9 did not succeed")
}

func TestALineThatFailsStopsNoOtherThoughFewRunAtOnce(t *testing.T) {
	b := windowed(t, 2)
	s := lined(3)
	s.Parallel = 1
	b.yes(submit(1, s))
	for n := range uint32(3) {
		b.run(1, n+1, 1, exit(1))
	}
	b.wantStatus(1, Failed, "3 of 3 did not succeed")
}

// The records of a task that goes on are kept however many there are: they must fit.
func TestTheOutputOfVeryManyElementsFits(t *testing.T) {
	b := windowed(t, windowMost)
	b.State.features = core.FeaturesItems
	long := &wire.Result{StdoutTail: []byte(strings.Repeat("x", KeepTail)), StderrTail: []byte("err")}
	b.yes(submit(1, lined(MaxItems)))
	b.run(1, 1, 1, long)
	r := b.kid(1, 1).Result
	if most := len(r.StdoutTail) * 2 * MaxItems; most > KeepBytes/2 || len(r.StdoutTail) == 0 || !r.Truncated || string(r.StderrTail) != "err" {
		t.Fatalf("%d bytes of output for each", len(r.StdoutTail))
	}
	b.yes(submit(2, array(3, 0)))
	b.run(2, 1, 1, long)
	if r := b.kid(2, 1).Result; len(r.StdoutTail) != KeepTail || r.Truncated {
		t.Fatalf("of three, one keeps %d bytes", len(r.StdoutTail))
	}
}

func TestRecordsOfATaskThatGoesOnMayTakeMoreThanThereIsRoomFor(t *testing.T) {
	b := windowed(t, 4)
	b.State.bounds.recordBytes = 100
	b.yes(submit(1, array(4, 0)))
	for n := range uint32(3) {
		b.run(1, n+1, 1, &wire.Result{StdoutTail: make([]byte, 100)})
	}
	b.wantStatus(1, Running, "")
}

func TestAScheduleMakesATaskOfItsLinesEachTime(t *testing.T) {
	b := windowed(t, 3)
	b.scheduled(schedule("each", lined(5)))
	for n := range byte(2) {
		b.yes(fireByHand("each", n+1))
		if open := len(b.QueuedTasks()); open != 3 {
			t.Fatalf("task %d begins with %d elements", n+1, open)
		}
		for e := range uint32(5) {
			b.run(n+1, e+1, 1, exit(0))
		}
		b.wantStatus(n+1, Succeeded, "")
		if !b.Blobs()[string(make([]byte, blobID))] {
			t.Fatalf("after task %d nothing refers to the lines any more", n+1)
		}
	}
}

func TestATaskForSomeOfAllMembers(t *testing.T) {
	b := newBook(t)
	b.up(3)
	b.yes(down("crash", 3, 1))
	s := everywhere()
	s.Among = []uint64{2, 3}
	b.yes(submit(1, s))
	if p := b.task(1); p.Elements != 1 || b.kid(1, 1).Target != 2 || len(p.Missing) != 1 || p.Missing[0].Name != "web3" {
		t.Fatalf("it is %v", p)
	}
}

func BenchmarkAHundredThousandLines(b *testing.B) {
	for b.Loop() {
		s := New(core.ClusterID{1}, "bench")
		apply := func(c ...*wire.Command) []Outcome {
			return s.Apply(s.Applied()+1, &wire.Entry{WallNanos: 1, Commands: c})
		}
		for _, o := range apply(up(row(1, 1)), submit(1, lined(MaxItems))) {
			if o.Verdict != nil {
				b.Fatal(o.Verdict)
			}
		}
		for n := range uint32(MaxItems) {
			id := ElementID(tid(1), n+1)
			o := apply(assignTo(id, 1, 1, 1))[0]
			if o.Verdict != nil {
				b.Fatalf("element %d: %v", n+1, o.Verdict)
			}
			apply(finishOf(id, o.Fence, exit(0)))
		}
		if t, _ := s.Task(tid(1)); t.Status != Succeeded {
			b.Fatalf("it is %s", t.Status)
		}
	}
}
