package control

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/tasks/exclude"
	"hb/core/wire"
)

// deferrer is a node that defers copies if it may, and records its calls.
type deferrer struct {
	filing
	calls *[]string
}

func (deferrer) Share(ctx context.Context, _ *wire.Spec) (Shared, error) {
	return Shared{Copies: 1, Deferred: DefersCopies(ctx)}, nil
}

func (d deferrer) CopyLater(task core.TaskID, _ *wire.Spec) {
	*d.calls = append(*d.calls, "copy "+task.String())
}

func (d deferrer) Follow(task string) func() {
	*d.calls = append(*d.calls, "follow "+task)
	return func() { *d.calls = append(*d.calls, "end") }
}

func TestOnlyACallerThatAsksForItDefersCopiesAndHoldsThemBack(t *testing.T) {
	id := taskID(exampleTask().Id)
	submit := `{"argv": ["true"], "files": {"id": "` + strings.Repeat("00", 32) + `", "size": 9}}`
	for _, c := range []struct {
		method, path, body string
		want               []string
	}{
		{"POST", "/v1/tasks", submit, []string{"copy " + id}},
		{"GET", "/v1/tasks/" + id + "/wait", "", []string{"follow " + id, "end"}},
		{"GET", "/v1/tasks/" + id + ".2/wait", "", []string{"follow " + id, "end"}},
	} {
		for _, asks := range []bool{true, false} {
			var calls []string
			h := NewServer(deferrer{filing{backend: func(r node.Request) []node.Reply {
				if _, submits := r.(tasks.Submit); submits {
					return []node.Reply{{Body: tasks.Submitted{Task: core.TaskID(exampleTask().Id)}, Last: true}}
				}
				return []node.Reply{{Body: exampleTask(), Last: true}}
			}}, &calls})
			r := httptest.NewRequest(c.method, c.path, strings.NewReader(c.body))
			var want []string
			if asks {
				r.Header.Set(api.DeferHeader, "1")
				want = c.want
			}
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, Caller{Right: Admin})))
			if w.Code != http.StatusOK || !slices.Equal(calls, want) {
				t.Errorf("%s %s, asking %v: status %d and calls %q, want %q", c.method, c.path, asks, w.Code, calls, want)
			}
		}
	}
}

func TestLostFilesAreNoFailureOfAMember(t *testing.T) {
	tally := exclude.Tally{}
	countAttempts(tally, &wire.Task{Attempts: []*wire.Attempt{
		{Node: 1, Result: &wire.Result{Exit: int32(core.CodeTaskLost), Error: core.FilesLost}},
		{Node: 1, Result: &wire.Result{Exit: 1}},
	}})
	if want := (exclude.Count{Attempts: 1, Failed: 1}); tally[1] != want {
		t.Errorf("got %+v, want %+v", tally[1], want)
	}
}
