package control

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hb/core/node"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// leaving has files, and gives what a task has left.
type leaving struct{ filing }

func (leaving) Left(context.Context, *wire.Task, FileQuery) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("left")), nil
}

// asked is the answer to a request of somebody who may read and submit.
func asked(t *testing.T, b Backend, who Caller, method, path, body string) (status int, answer string) {
	t.Helper()
	who.Right, who.Who = max(who.Right, Submit), "user 1000"
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	w := httptest.NewRecorder()
	NewServer(b).ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, who)))
	return w.Code, w.Body.String()
}

func goesBy(name string) func() string { return func() string { return name } }

func TestWhatBelongsToATaskIsForItsOwners(t *testing.T) {
	secret := make([]byte, 32)
	secret[0] = 0xab
	b := leaving{filing{backend: func(r node.Request) []node.Reply {
		task := exampleTask()
		task.Spec.By, task.Spec.Files = "alice", &wire.Blob{Id: secret, Size: 7}
		task.Result = &wire.Result{StdoutTail: []byte("PRINTED")}
		switch r.(type) {
		case tasks.Get, tasks.Wait:
			return []node.Reply{{Body: task, Last: true}}
		case tasks.FollowOutput:
			return []node.Reply{{Body: tasks.Output{Attempt: 1, Stream: 1, Data: []byte("PRINTED")}}, {Body: task, Last: true}}
		}
		return example(r)
	}}}
	path := "/v1/tasks/" + taskID(exampleTask().Id)
	for _, c := range []struct {
		who           string
		caller        Caller
		files, output bool
	}{
		{"who submitted it", Caller{Name: goesBy("alice")}, true, true},
		{"whom it runs as", Caller{Name: goesBy("hb"), RunsAs: func(*wire.Spec) bool { return true }}, true, true},
		{"an administrator", Caller{Right: Admin, Name: goesBy("carol")}, true, true},
		{"a reader of all output", Caller{Name: goesBy("bob"), Output: true}, false, true},
		{"anybody else", Caller{Name: goesBy("bob")}, false, false},
		{"somebody without a name", Caller{}, false, false},
	} {
		if status, got := asked(t, b, c.caller, "GET", path+"/files", ""); (status == http.StatusOK && got == "left") != c.files {
			t.Errorf("files for %s: %d %s", c.who, status, got)
		}
		if status, got := asked(t, b, c.caller, "GET", path+"/output", ""); (status == http.StatusOK && strings.Contains(got, "hb.output/1")) != c.output {
			t.Errorf("output for %s: %d %s", c.who, status, got)
		}
		for _, way := range []string{path, path + "/wait", path + "/output"} {
			if _, got := asked(t, b, c.caller, "GET", way, ""); strings.Contains(got, "ab00000000") != c.files || strings.Contains(got, "PRINTED") && !c.output {
				t.Errorf("%s for %s: %s", way, c.who, got)
			}
		}
	}
}

func TestATaskSaysWhoSubmittedIt(t *testing.T) {
	var by []string
	b := backend(func(r node.Request) []node.Reply {
		switch r := r.(type) {
		case tasks.Submit:
			by = append(by, r.Spec.By)
		case tasks.ChangeSchedule:
			by = append(by, r.Command.GetSetSchedule().GetSchedule().GetSpec().GetBy())
		}
		return example(r)
	})
	asked(t, b, Caller{Name: goesBy("alice")}, "POST", "/v1/tasks", `{"argv":["true"]}`)
	asked(t, b, Caller{Name: goesBy("bob")}, "POST", "/v1/schedules", `{"name":"x","cron":"@daily","spec":{"argv":["true"]}}`)
	if strings.Join(by, " ") != "alice bob" {
		t.Errorf("submitted by %q", by)
	}
}
