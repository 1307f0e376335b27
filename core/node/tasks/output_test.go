package tasks_test

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/part/parttest"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// record returns a record of a spool.
func record(stream uint32, text string) []byte {
	return append(binary.BigEndian.AppendUint32(nil, stream<<24|uint32(len(text))), text...)
}

// follow starts a task on a member and follows it. It returns the request and the attempt's fence.
func (f *fixture) follow(node uint64, s *wire.Spec, paced bool) (id, fence uint64) {
	f.t.Helper()
	f.submit(taskID(1), s)
	fence = f.assign(taskID(1), node)
	return f.ask(tasks.FollowOutput{Task: taskID(1), Follow: true, Paced: paced}), fence
}

func (f *fixture) pulls() (pulls []*wire.OutputPull) {
	for _, frame := range parttest.Sent[*wire.Envelope_OutputPull](f.Cluster) {
		pulls = append(pulls, frame.GetOutputPull())
	}
	return pulls
}

func (f *fixture) lastPull() *wire.OutputPull { return f.pulls()[len(f.pulls())-1] }

// answerPull answers the last pull with c, after some chunks that the reader must ignore.
func (f *fixture) answerPull(c *wire.OutputChunk) {
	c.Id = f.lastPull().Id
	c.Fence = f.lastPull().Fence
	c.From = f.lastPull().From
	sent := parttest.Sent[*wire.Envelope_OutputPull](f.Cluster)
	source := sent[len(sent)-1].To
	foreign := record(1, "foreign")
	f.part.HandleOutputChunk(99, &wire.OutputChunk{Id: c.Id, Fence: c.Fence, From: c.From, Data: foreign, Eof: true})
	f.part.HandleOutputChunk(source, &wire.OutputChunk{Id: c.Id, Fence: c.Fence + 1, From: c.From, Data: foreign, Eof: true})
	f.part.HandleOutputChunk(source, &wire.OutputChunk{Id: c.Id, Fence: c.Fence, From: c.From + 1, Data: foreign, Eof: true})
	f.part.HandleOutputChunk(source, c)
	f.Settle()
}

// wantOutput checks the output that a client has got, each piece as ATTEMPT/STREAM/DATA.
func (f *fixture) wantOutput(id uint64, want ...string) {
	f.t.Helper()
	var got []string
	for _, r := range f.Replies[id] {
		if o, ok := r.Body.(tasks.Output); ok {
			got = append(got, fmt.Sprintf("%d/%d/%s", o.Attempt, o.Stream, o.Data))
		}
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("output %q, want %q", got, want)
	}
}

func TestEachRecordIsDeliveredOnceAndWhole(t *testing.T) {
	f := newFixture(t)
	id, fence := f.follow(2, spec(), false)
	spool := slices.Concat(record(1, "out"), record(2, "err"))
	first := &wire.OutputChunk{Data: spool[:len(spool)-1]}
	f.answerPull(first)
	f.part.HandleOutputChunk(2, first) // a duplicate
	if pull := f.lastPull(); pull.From != 7 || pull.Fence != fence {
		t.Fatalf("pull %v, want one from the second record", pull)
	}
	f.answerPull(&wire.OutputChunk{Data: spool[7:], Eof: true})
	f.wantOpen(id)
	f.finish(taskID(1), fence, 0)
	f.Settle()
	f.wantOutput(id, "1/1/out", "1/2/err")
	if got := answer[*wire.Task](f, id); got.Status != ledger.Succeeded {
		t.Errorf("record %v", got)
	}
}

func TestOutputContinuesWithTheNextAttempt(t *testing.T) {
	f := newFixture(t)
	id, fence := f.follow(2, specWith(&wire.Spec{Retries: 1}), false)
	f.answerPull(&wire.OutputChunk{Data: record(1, "a"), Eof: true})
	f.finish(taskID(1), fence, 1)
	fence = f.assign(taskID(1), 3)
	f.Settle()
	if pull := f.lastPull(); pull.Fence != fence || pull.From != 0 || f.Frames[len(f.Frames)-1].To != 3 {
		t.Fatalf("frames %v, want a pull from the start of the second spool", f.Frames)
	}
	f.answerPull(&wire.OutputChunk{Data: record(1, "b")})
	f.wantOutput(id, "1/1/a", "2/1/b")
}

func TestLocalAndRemotePullsReadTheSpool(t *testing.T) {
	f := newFixture(t)
	id, fence := f.follow(1, spec(), false)
	f.part.HandleOutputPull(2, &wire.OutputPull{Id: 9, Fence: fence, From: 5, Reader: id})
	local, remote := f.reads[0], f.reads[1]
	if local.Reader == remote.Reader || remote.From != 5 || remote.Fence != fence {
		t.Errorf("reads %v", f.reads)
	}
	f.part.OutputRead(&wire.RunnerOutput{Ticket: local.Ticket, Data: record(1, "a")})
	f.part.OutputRead(&wire.RunnerOutput{Ticket: remote.Ticket, Eof: true})
	f.wantOutput(id, "1/1/a")
	if len(f.Frames) != 1 || f.Frames[0].To != 2 || f.Frames[0].GetOutputChunk().GetId() != 9 || !f.Frames[0].GetOutputChunk().Eof {
		t.Errorf("frames %v, want the answer to pull 9", f.Frames)
	}
}

func TestNoMoreIsPulledWhileFourMebibytesWaitForTheClient(t *testing.T) {
	f := newFixture(t)
	id, _ := f.follow(2, spec(), false)
	const weight = 32 << 10
	data := record(1, strings.Repeat("x", weight-tasks.Output{}.Weight()))
	for range 200 {
		f.answerPull(&wire.OutputChunk{Data: data})
	}
	f.Pass(3 * time.Second)
	if len(f.pulls()) != 4<<20/weight {
		t.Fatalf("%d pulls, want %d", len(f.pulls()), 4<<20/weight)
	}
	f.part.OutputTaken(id, weight)
	if len(f.pulls()) != 4<<20/weight+1 {
		t.Errorf("%d pulls after the client has taken a piece, want one more", len(f.pulls()))
	}
}

func TestASlowClientKeepsATaskWithNoTruncateBlocked(t *testing.T) {
	f := newFixture(t)
	f.follow(2, specWith(&wire.Spec{NoTruncate: true}), true)
	f.answerPull(&wire.OutputChunk{Data: record(1, "a")})
	f.Pass(5 * time.Second)
	if pulls := f.pulls(); len(pulls) != 3 || !pulls[1].Later || !pulls[2].Later || pulls[2].From != 5 {
		t.Errorf("pulls %v, want one and then two keepalives", pulls)
	}
}

func TestPullsBackOffUntilThePathChanges(t *testing.T) {
	f := newFixture(t)
	f.follow(2, spec(), false)
	f.Pass(9 * time.Second) // retries after 2, 4 and 6 seconds, and the next after 10
	if pulls := f.pulls(); len(pulls) != 4 || pulls[3].Id != pulls[0].Id {
		t.Fatalf("pulls %v, want four with the same ID", pulls)
	}
	f.part.PathChanged(2)
	f.Settle()
	if len(f.pulls()) != 5 {
		t.Errorf("%d pulls after a change of path, want 5", len(f.pulls()))
	}
}

func TestOutputIsGivenUpOnlyAfterItsAttemptIsClosed(t *testing.T) {
	for name, fail := range map[string]func(*fixture){
		"unreachable": func(f *fixture) { f.PathDown[2] = time.Minute },
		"stuck":       func(f *fixture) { f.Peers[2] = cluster.Peer{HasLoad: true} },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			id, fence := f.follow(2, spec(), false)
			fail(f)
			f.Pass(20 * time.Second)
			f.answerPull(&wire.OutputChunk{Data: record(1, "late")})
			f.wantOutput(id, "1/1/late")
			f.finish(taskID(1), fence, 0)
			f.Pass(7 * time.Second)
			answer[*wire.Task](f, id)
		})
	}
}

func TestAMissingSpoolIsFinalOnlyIfTheAttemptWasClosedBeforeThePull(t *testing.T) {
	f := newFixture(t)
	id, fence := f.follow(2, spec(), false)
	f.finish(taskID(1), fence, 1)
	f.answerPull(&wire.OutputChunk{Error: "no spool"})
	f.Pass(50 * time.Millisecond)
	f.wantOpen(id)
	f.answerPull(&wire.OutputChunk{Error: "no spool"})
	if got := answer[*wire.Task](f, id); core.TaskID(got.Id) != taskID(1) || len(f.pulls()) != 2 {
		t.Errorf("record %v after %d pulls", got, len(f.pulls()))
	}
}

func TestOutputWaitsLongerForARelayOnASlowNetwork(t *testing.T) {
	f := newFixture(t)
	f.RoundTrip = 250 * time.Millisecond
	id, fence := f.follow(2, spec(), false)
	f.finish(taskID(1), fence, 0)
	f.PathDown[2] = 5 * time.Second
	f.Pass(3 * time.Second)
	f.answerPull(&wire.OutputChunk{Data: record(1, "late")})
	f.wantOutput(id, "1/1/late")
}

// followElement starts a late element of a large array and follows it.
func (f *fixture) followElement() (id uint64, element core.TaskID, fence uint64) {
	f.t.Helper()
	f.submit(taskID(1), specWith(&wire.Spec{Array: 5000}))
	element = ledger.ElementID(taskID(1), 40)
	fence = f.assign(element, 2)
	return f.ask(tasks.FollowOutput{Task: element, Follow: true}), element, fence
}

func TestShortElementIsPulledOnlyIfItsRecordLacksOutput(t *testing.T) {
	for name, tt := range map[string]struct {
		result *wire.Result
		pulls  int
		output []string
	}{
		"silent":         {&wire.Result{}, 0, nil},
		"one line":       {&wire.Result{StdoutTail: []byte("a")}, 0, []string{"1/1/a"}},
		"two streams":    {&wire.Result{StdoutTail: []byte("a"), StderrTail: []byte("b")}, 1, nil},
		"cut by the log": {&wire.Result{StdoutTail: make([]byte, 129)}, 1, nil},
		"lost":           {&wire.Result{OutputLost: "disk full"}, 1, nil},
		"failed":         {&wire.Result{Exit: 1}, 1, nil},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			id, element, fence := f.followElement()
			f.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: element[:], Fence: fence, Result: tt.result}}})
			f.Settle()
			f.wantOutput(id, tt.output...)
			if _, done := f.Answer(id); len(f.pulls()) != tt.pulls || done != (tt.pulls == 0) {
				t.Errorf("%d pulls, want %d; answered: %v", len(f.pulls()), tt.pulls, done)
			}
		})
	}
}

func TestLongElementIsFollowedWhileItRuns(t *testing.T) {
	f := newFixture(t)
	id, _, _ := f.followElement()
	f.Pass(200 * time.Millisecond)
	f.answerPull(&wire.OutputChunk{Data: record(1, "a")})
	f.wantOutput(id, "1/1/a")
}

func TestAPullBeforeTheStartDoesNotDelayTheEnd(t *testing.T) {
	for printed, pulls := range map[string]int{"": 1, "a": 2} {
		f, task := newFixture(t), taskID(1)
		id, fence := f.follow(2, specWith(&wire.Spec{}), false)
		f.answerPull(&wire.OutputChunk{Error: "no spool"})
		f.apply(&wire.Command{Body: &wire.Command_Finish{Finish: &wire.Finish{Task: task[:], Fence: fence, Result: &wire.Result{StdoutTail: []byte(printed)}}}})
		f.Settle()
		if len(f.pulls()) != pulls {
			t.Fatalf("output %q: %d pulls, want %d", printed, len(f.pulls()), pulls)
		}
		if printed != "" {
			f.answerPull(&wire.OutputChunk{Data: record(1, printed), Eof: true})
			f.wantOutput(id, "1/1/a")
		}
		if _, done := f.Answer(id); !done {
			t.Errorf("output %q: the client still waits", printed)
		}
	}
}

func TestALostAttemptIsSkippedAtOnceIfItsMemberWasLongCutOff(t *testing.T) {
	f, task := newFixture(t), taskID(1)
	_, fence := f.follow(2, spec(), false)
	f.PathDown[2] = time.Second // as if each search had just begun
	f.Pass(9 * time.Second)
	f.apply(&wire.Command{Body: &wire.Command_Requeue{Requeue: &wire.Requeue{Task: task[:], Fence: fence, Reason: "not started", Abandoned: true}}})
	next := f.assign(task, 3)
	f.Settle()
	if f.lastPull().Fence != next {
		t.Errorf("it pulls fence %d, want %d", f.lastPull().Fence, next)
	}
}

func TestAPullIsNotRepeatedWhileEarlierOnesAreAnswered(t *testing.T) {
	const readers = 20
	f := newFixture(t)
	f.follow(2, spec(), false)
	for range readers - 1 {
		f.ask(tasks.FollowOutput{Task: taskID(1), Follow: true})
	}
	lost := f.lastPull().Id
	repeats := func() int {
		return len(slices.DeleteFunc(f.pulls(), func(p *wire.OutputPull) bool { return p.Id != lost })) - 1
	}
	answerSlowly := func(pulls []*wire.OutputPull) {
		for _, pull := range pulls {
			f.Pass(time.Second)
			f.part.HandleOutputChunk(2, &wire.OutputChunk{Id: pull.Id, Fence: pull.Fence, From: pull.From, Data: record(1, "a")})
			f.Settle()
		}
	}
	answerSlowly(f.pulls()[:readers-1])
	if n := repeats(); n != 0 {
		t.Fatalf("a pull that waits for its turn was repeated %d times", n)
	}
	answerSlowly(f.pulls()[readers : readers+3])
	if n := repeats(); n != 1 {
		t.Errorf("a pull that later ones have overtaken was repeated %d times, want once", n)
	}
}
