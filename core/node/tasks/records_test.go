package tasks_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/links/clocks"
	"hb/core/node/tasks"
	"hb/core/wire"
)

func TestOnlyAQuorumCanSayThatATaskDoesNotExist(t *testing.T) {
	f := newFixture(t)
	f.wantFault(f.ask(tasks.Get{Task: taskID(1)}), core.CodeUnheard)
	f.NoQuorum = true
	id := f.ask(tasks.Get{Task: taskID(1)})
	f.Pass(3 * time.Second)
	f.wantFault(id, core.CodeNoQuorum)
}

func TestGetFallsBackToTheHistory(t *testing.T) {
	f := newFixture(t)
	f.archive(taskID(2), 0)
	if got := answer[*wire.Task](f, f.ask(tasks.Get{Task: taskID(2)})); got.Status != ledger.Succeeded {
		t.Errorf("record %v", got)
	}
	f.wantFault(f.ask(tasks.Get{Task: taskID(1)}), core.CodeUnheard)
	f.history.fetching = true
	f.wantFault(f.ask(tasks.Get{Task: taskID(1)}), core.CodeBusy)
	f.wantFault(f.ask(tasks.Get{Task: taskID(3)}), core.CodeUnheard) // newer than all archived tasks
	f.history.err = errors.New("bad sector")
	f.wantFault(f.ask(tasks.Get{Task: taskID(2)}), core.CodeIO)
}

func TestListReadsTheHistoryAfterTheStep(t *testing.T) {
	f := newFixture(t)
	f.archive(taskID(1), 0)
	f.submit(taskID(2), spec())
	id := f.ask(tasks.List{})
	if f.history.finds != 0 {
		t.Error("the history was read during the step")
	}
	v := answer[tasks.ListView](f, id)
	if len(v.Tasks) != 2 || core.TaskID(v.Tasks[0].Id) != taskID(1) || core.TaskID(v.Tasks[1].Id) != taskID(2) || v.Incomplete {
		t.Errorf("list %+v, want the archived task and then the queued one", v)
	}
}

func TestAListIsIncompleteWhileRecordsAreFetched(t *testing.T) {
	f := newFixture(t)
	f.history.fetching = true
	if answer[tasks.ListView](f, f.ask(tasks.List{})).Incomplete {
		t.Error("the list is incomplete although nothing was archived")
	}
	f.archive(taskID(1), 0)
	if !answer[tasks.ListView](f, f.ask(tasks.List{})).Incomplete {
		t.Error("the list is complete")
	}
}

func TestWaitFindsATaskThatWasArchivedMeanwhile(t *testing.T) {
	f := newFixture(t)
	task := taskID(1)
	f.submit(task, spec())
	id, fence := f.ask(tasks.Wait{Task: task}), f.assign(task, 2)
	f.Settle()
	f.wantOpen(id)
	f.finish(task, fence, 1)
	f.apply(&wire.Command{Body: &wire.Command_DeleteTask{DeleteTask: &wire.DeleteTask{Task: task[:]}}})
	f.Settle()
	if got := answer[*wire.Task](f, id); got.Status != ledger.Failed {
		t.Errorf("record %v", got)
	}
}

func TestOnlyOpenTasksAreCancelledAndOnlyEndedOnesDeleted(t *testing.T) {
	f := newFixture(t)
	f.archive(taskID(1), 0)
	f.wantFault(f.ask(tasks.Cancel{Task: taskID(1)}), core.CodeNo)
	f.submit(taskID(2), spec())
	f.wantFault(f.ask(tasks.Delete{Task: taskID(2)}), core.CodeNo)
	for _, q := range []tasks.Request{tasks.Cancel{Task: taskID(2)}, tasks.Delete{Task: taskID(2)}, tasks.Cancel{Task: taskID(2)}} {
		if got := answer[*wire.Task](f, f.ask(q)); got.Status != ledger.Cancelled {
			t.Errorf("%T: record %v", q, got)
		}
	}
}

func numbers(elements []*wire.Task) (ns []uint32) {
	for _, e := range elements {
		ns = append(ns, e.N)
	}
	return ns
}

func TestElementsThatEndTogetherShareAnAnswer(t *testing.T) {
	f := newFixture(t)
	f.submit(taskID(1), specWith(&wire.Spec{Array: 3}))
	end := func(n uint32) {
		element := ledger.ElementID(taskID(1), n)
		f.finish(element, f.assign(element, 2), 0)
		f.Pass(10 * time.Millisecond)
	}
	id := f.ask(tasks.ListEnded{Task: taskID(1)})
	end(3)
	f.wantOpen(id)
	end(1)
	if v := answer[tasks.EndedView](f, id); !slices.Equal(numbers(v.Elements), []uint32{3, 1}) || v.Task != nil {
		t.Errorf("first answer %+v, want the elements 3 and 1", v)
	}
	id = f.ask(tasks.ListEnded{Task: taskID(1), After: 2})
	end(2)
	if v := answer[tasks.EndedView](f, id); !slices.Equal(numbers(v.Elements), []uint32{2}) || v.Task.GetStatus() != ledger.Succeeded {
		t.Errorf("last answer %+v, want the element 2 and the task", v)
	}
	if v := answer[tasks.ListView](f, f.ask(tasks.ListElements{Task: taskID(1), After: 1, Limit: 1})); !slices.Equal(numbers(v.Tasks), []uint32{2}) {
		t.Errorf("page %+v, want the element 2", v)
	}
}

func TestRetentionHasNoTimeUnlessTheClocksAgree(t *testing.T) {
	f := newFixture(t)
	if v := answer[tasks.RetentionView](f, f.ask(tasks.GetRetention{})); v.Now != f.View.ClusterWall()-int64(time.Millisecond) || len(v.Members) != 3 {
		t.Errorf("view %+v", v)
	}
	for _, verdict := range []clocks.Verdict{clocks.Pending, clocks.Disputed} {
		f.Clock.Verdict = verdict
		if v := answer[tasks.RetentionView](f, f.ask(tasks.GetRetention{Brief: true})); v.Now != 0 || v.Members != nil {
			t.Errorf("brief view %+v with the verdict %v", v, verdict)
		}
	}
}

func TestOneRequestWaitsForAnyOfSeveralElementsToStart(t *testing.T) {
	f := newFixture(t)
	f.submit(taskID(1), specWith(&wire.Spec{Array: 3}))
	id := f.ask(tasks.ListStarted{Task: taskID(1), Elements: []uint32{2, 3}})
	f.assign(ledger.ElementID(taskID(1), 1), 2)
	f.Pass(time.Minute)
	f.wantOpen(id)
	f.assign(ledger.ElementID(taskID(1), 3), 2)
	f.Settle()
	if got := answer[tasks.StartedView](f, id); !slices.Equal(got, []uint32{3}) {
		t.Errorf("got the elements %v, want 3", got)
	}
}
