package control

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestAWorkerRefusesEveryRouteUnlessListed(t *testing.T) {
	listed := strings.Split("GET /v1/status,GET /v1/problems,GET /v1/members,GET /v1/wait,GET /v1/values,GET /v1/values/watch,"+
		"POST /v1/tags,POST /v1/drain,POST /v1/resume,POST /v1/leave,POST /v1/config/reload,GET /metrics,GET /v1/openapi.json,GET /debug/pprof/{name}", ",")
	h := NewWorkerServer(nil)
	for pattern := range (server{}).routes() {
		method, path, _ := strings.Cut(pattern, " ")
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(method, strings.NewReplacer("{", "", "}", "").Replace(path), nil))
		want := "this machine is a worker"
		if slices.Contains(listed, pattern) {
			want = "has no rights on this node" // the usual check of the caller
		}
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", pattern, w.Code, w.Body)
		}
	}
}
