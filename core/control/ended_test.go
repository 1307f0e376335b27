package control

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"hb/core/consensus/ledger"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// endedBackend has a task of alice's, of which two elements have ended.
func endedBackend(r node.Request) []node.Reply {
	task := exampleTask()
	task.Spec.By, task.Spec.Files = "alice", &wire.Blob{Id: append([]byte{0xab}, make([]byte, 31)...), Size: 7}
	switch q := r.(type) {
	case tasks.Get:
		return last(task)
	case tasks.ListEnded:
		v := tasks.EndedView{Elements: []*wire.Task{
			{N: 1, Spec: task.Spec, Status: ledger.Succeeded, Result: &wire.Result{StdoutTail: []byte("out")}},
			{N: 2, Spec: task.Spec, Status: ledger.Succeeded, Result: &wire.Result{StderrTail: make([]byte, ledger.KeepTail)}},
		}}
		if q.After == 4 {
			v.Task = task
		}
		return last(v)
	}
	return example(r)
}

func TestElementsThatHaveEndedSayWhetherTheirOutputIsWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := connect(t, adminServer(backend(endedBackend)))
		got, err := c.Ended(soon(t), taskID(exampleTask().Id), 4)
		if err != nil || len(got.Elements) != 2 || got.Next != 6 || got.Task == nil {
			t.Fatalf("%+v, %v", got, err)
		}
		if a, b := got.Elements[0], got.Elements[1]; string(a.Stdout) != "out" || a.Truncated || !b.Truncated {
			t.Errorf("they are %+v, %+v", a, b)
		}
	})
}

func TestWhatElementsPrintIsForTheirOwners(t *testing.T) {
	path := "/v1/tasks/" + taskID(exampleTask().Id) + "/ended?after=4"
	for who, c := range map[string]struct {
		caller      Caller
		output, ids bool
	}{
		"who submitted it":       {Caller{Name: goesBy("alice")}, true, true},
		"a reader of all output": {Caller{Name: goesBy("bob"), Output: true}, true, false},
		"anybody else":           {Caller{Name: goesBy("bob")}, false, false},
	} {
		status, got := asked(t, backend(endedBackend), c.caller, "GET", path, "")
		if (status == http.StatusOK) != c.output || strings.Contains(got, `"stdout"`) != c.output || strings.Contains(got, "ab00000000") != c.ids {
			t.Errorf("%s gets %d, %s", who, status, got)
		}
	}
}
