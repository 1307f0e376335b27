package control

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/items"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// listing is a node that keeps the items of tasks.
type listing struct {
	filing
	had, kept *items.List
}

func (l *listing) Items(context.Context, *wire.Blob) (*items.List, error) { return l.had, nil }

func (l *listing) Keep(r io.Reader, _ int64) (*wire.Blob, error) {
	b, err := io.ReadAll(r)
	if err == nil {
		l.kept, err = items.Parse(b)
	}
	return &wire.Blob{Id: make([]byte, 32), Size: uint64(len(b))}, err
}

func TestOnlyWhatHasFailedIsRunAgainAndNothingThatMayRunStill(t *testing.T) {
	id := core.MintTaskID(noon/1_000_000, [10]byte{4})
	lost := []*wire.Attempt{{N: 1, Fence: 1 << 20, Node: 3, Outcome: ledger.Requeued}}
	told := func(r *wire.Result) []*wire.Attempt { // once its member was back
		return []*wire.Attempt{{N: 1, Fence: 1 << 20, Node: 3, Outcome: ledger.Superseded, Result: r}}
	}
	lines := &items.List{}
	for n, line := range []string{"a", "b", "c", "d"} {
		lines.Add(items.Item{N: uint32(n + 1), Line: []byte(line)})
	}
	for name, c := range map[string]struct {
		spec     *wire.Spec
		status   string
		elements []*wire.Task
		missing  []*wire.Missing
		had      *items.List
		want     string // what is submitted, or why nothing is
	}{
		"some lines": {&wire.Spec{Array: 4, Items: &wire.Blob{Id: make([]byte, 32)}, Key: "k"}, ledger.Failed, []*wire.Task{
			{N: 1, Status: ledger.Succeeded}, {N: 2, Status: ledger.Failed}, {N: 3, Status: ledger.TimedOut}, {N: 4, Status: ledger.Unknown},
		}, nil, lines, "2 b, 3 c"},
		"lines of a member that is back": {&wire.Spec{Array: 4, Once: true, Items: &wire.Blob{Id: make([]byte, 32)}}, ledger.Failed, []*wire.Task{
			{N: 1, Status: ledger.Unknown, Attempts: lost}, {N: 2, Status: ledger.Unknown, Attempts: told(&wire.Result{Exit: 3})},
			{N: 3, Status: ledger.Unknown, Attempts: told(&wire.Result{Lost: true})}, {N: 4, Status: ledger.Unknown, Attempts: told(&wire.Result{})},
		}, nil, lines, "2 b, 3 c"},
		"lines that had succeeded": {&wire.Spec{Array: 1, Once: true}, ledger.Failed, []*wire.Task{
			{N: 1, Status: ledger.Unknown, Attempts: told(&wire.Result{})},
		}, nil, nil, "no part of task"},
		"lines that were never begun": {&wire.Spec{Array: 4, Items: &wire.Blob{Id: make([]byte, 32)}}, ledger.Cancelled, []*wire.Task{
			{N: 1, Status: ledger.Succeeded}, {N: 2, Status: ledger.Cancelled},
		}, nil, lines, "2 b, 3 c, 4 d"},
		"an array": {&wire.Spec{Array: 3}, ledger.Failed, []*wire.Task{
			{N: 1, Status: ledger.Failed}, {N: 2, Status: ledger.Succeeded}, {N: 3, Status: ledger.Failed},
		}, nil, nil, "1 , 3 "},
		"an array that stops at a failure": {&wire.Spec{Array: 2, Parallel: 1}, ledger.Failed, []*wire.Task{
			{N: 1, Status: ledger.Failed},
		}, nil, nil, "1 , 2 "},
		"all members": {&wire.Spec{All: true, Once: true}, ledger.Failed, []*wire.Task{
			{N: 1, Target: 11, Status: ledger.Succeeded}, {N: 2, Target: 12, Status: ledger.Failed},
			{N: 3, Target: 13, Status: ledger.Cancelled, Attempts: lost}, {N: 4, Target: 14, Status: ledger.Cancelled},
		}, []*wire.Missing{{Node: 15}}, nil, "among [12 14 15]"},
		"nothing":                       {&wire.Spec{Array: 1}, ledger.Succeeded, []*wire.Task{{N: 1, Status: ledger.Succeeded}}, nil, nil, "no part of task"},
		"what may run still":            {&wire.Spec{Array: 1}, ledger.Failed, []*wire.Task{{N: 1, Status: ledger.Unknown}}, nil, nil, "may still run on a lost member"},
		"a task alone":                  {&wire.Spec{}, ledger.Failed, nil, nil, nil, "the whole"},
		"a task alone that succeeded":   {&wire.Spec{}, ledger.Succeeded, nil, nil, nil, "no part of task"},
		"a task alone that may run":     {&wire.Spec{Once: true}, ledger.Unknown, nil, nil, nil, "may still run on a lost member"},
		"a task that has not ended yet": {&wire.Spec{Array: 2}, ledger.Running, nil, nil, nil, "has not ended"},
	} {
		c.spec.Name, c.spec.Argv = "job", []string{"job"}
		for _, e := range c.elements {
			e.Spec = c.spec
		}
		var made *wire.Spec
		final := uint64(0)
		if ledger.IsFinal(c.status) {
			final = 9 << 20
		}
		l := &listing{had: c.had}
		l.backend = func(r node.Request) []node.Reply {
			switch q := r.(type) {
			case tasks.Get:
				return last(&wire.Task{Id: id[:], Spec: c.spec, Status: c.status, Missing: c.missing, Final: final, Elements: uint32(len(c.elements))})
			case tasks.ListElements:
				return last(tasks.ListView{Tasks: c.elements})
			case tasks.ListRetries:
				return last(tasks.ListView{})
			case tasks.Submit:
				made = q.Spec
				return last(tasks.Submitted{Task: q.Task})
			}
			return last(core.Faultf(core.CodeInternal, "%T", r))
		}
		r := httptest.NewRequest("POST", "/v1/tasks/"+id.String()+"/retry", strings.NewReader(`{"failed":true}`))
		w := httptest.NewRecorder()
		NewServer(l).ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, Caller{Right: Submit, Who: "user 1000"})))
		got := w.Body.String()
		switch {
		case made == nil:
		case made.Key != "":
			t.Errorf("%s: it has the key of the first", name)
		case ledger.FailureLimit(made) != ledger.FailureLimit(c.spec):
			t.Errorf("%s: it stops after %d failures, want %d", name, ledger.FailureLimit(made), ledger.FailureLimit(c.spec))
		case made.All:
			got = fmt.Sprint("among ", made.Among)
		case made.Items == nil:
			got = "the whole"
		default:
			var all []string
			for n := range made.Array {
				i, _ := l.kept.At(n + 1)
				all = append(all, fmt.Sprintf("%d %s", i.N, i.Line))
			}
			got = strings.Join(all, ", ")
		}
		if !strings.Contains(got, c.want) || made != nil && got != c.want {
			t.Errorf("%s: %s, not %s", name, got, c.want)
		}
	}
}
