package control

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hb/core/api"
	"hb/core/node"
	"hb/core/wire"
)

// Which right that is stands in the description of the API: what changes there, changes
// what somebody may do.
func TestEveryRouteTakesItsRight(t *testing.T) {
	for pattern, route := range (server{backend(example)}).routes() {
		for _, caller := range []Right{Nothing, Read, Submit, Admin} {
			if got := passes(pattern, &Caller{Right: caller, Output: true, Who: "user 1000", RunsAs: func(*wire.Spec) bool { return true }}); got != (caller >= route.right) {
				t.Errorf("%s by whoever may %v: let through %v", pattern, caller, got)
			}
		}
		if passes(pattern, nil) || route.right == Nothing {
			t.Errorf("%s by whoever was not judged is let through", pattern)
		}
	}
	if passes("GET /nothing", nil) || !passes("GET /nothing", &Caller{Right: Read, Output: true}) {
		t.Error("what there is not is told to others than readers")
	}
}

// passes says whether a caller's request comes to the node, or is at least not
// refused for want of a right.
func passes(pattern string, caller *Caller) bool {
	asked := false
	h := NewServer(backend(func(r node.Request) []node.Reply {
		asked = true
		return example(r)
	}))
	method, path, _ := strings.Cut(pattern, " ")
	r := httptest.NewRequest(method, strings.NewReplacer("{id}", taskID(exampleTask().Id), "{name}", "x").Replace(path), strings.NewReader("{}"))
	if caller != nil {
		r = r.WithContext(context.WithValue(r.Context(), callerKey{}, *caller))
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	denied := w.Code == http.StatusForbidden
	if denied && (asked || api.DecodeError(w.Body.Bytes()) == nil || api.DecodeError(w.Body.Bytes()).Hint == "") {
		panic(pattern + ": " + w.Body.String())
	}
	return !denied
}

func TestAServerAsksOnceAConnectionWhoCalls(t *testing.T) {
	calls := 0
	s := httptest.NewUnstartedServer(NewServer(backend(example)))
	s.Listener = Limit(s.Config, s.Listener, 9, func(net.Conn) Caller {
		calls++
		return Caller{Right: Read, Who: "user 1000"}
	})
	s.Start()
	defer s.Close()
	for _, c := range []struct {
		method, path string
		status       int
		says         string
	}{
		{"GET", "/v1/members", 200, "hb.members/1"},
		{"POST", "/v1/tasks", 403, "user 1000 may not do this: it needs the right to submit"},
		{"POST", "/v1/forget", 403, "only administrators may"},
	} {
		req, err := http.NewRequest(c.method, s.URL+c.path, strings.NewReader("{}"))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := s.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 4096)
		n, _ := resp.Body.Read(b)
		resp.Body.Close()
		if resp.StatusCode != c.status || !strings.Contains(string(b[:n]), c.says) {
			t.Errorf("%s %s: HTTP %d, %s", c.method, c.path, resp.StatusCode, b[:n])
		}
	}
	if calls < 1 || calls > 3 {
		t.Errorf("asked %d times", calls)
	}
}
