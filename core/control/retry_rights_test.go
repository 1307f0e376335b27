package control

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"hb/core/wire"
)

func TestWhoMayChangeARetryOrUseUrgent(t *testing.T) {
	retry := "/v1/tasks/" + taskID(exampleTask().Id) + "/retry"
	for _, tt := range []struct {
		path, body string
		urgent     bool // alice's task
		allowed    string
	}{
		{retry, `{}`, false, "alice bob root"},
		{retry, `{"change":{"priority":"high"}}`, false, "alice root"},
		{retry, `{"failed":true,"change":{"need":["mem=1G"]}}`, false, "alice root"},
		{retry, `{}`, true, "root"},
		{retry, `{"failed":true}`, true, "root"},
		{"/v1/tasks", `{"argv":["true"],"urgent":true}`, false, "root"},
		{"/v1/run", `{"argv":["true"],"urgent":true}`, false, "root"},
	} {
		for name, right := range map[string]Right{"alice": Submit, "bob": Submit, "root": Admin} {
			ctx := context.WithValue(t.Context(), callerKey{}, Caller{Right: right, Name: goesBy(name)})
			w := httptest.NewRecorder()
			NewServer(alices(&wire.Spec{Argv: []string{"true"}, Urgent: tt.urgent}, new(int))).
				ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", tt.path, strings.NewReader(tt.body)))
			if (w.Code != http.StatusForbidden) != strings.Contains(tt.allowed, name) {
				t.Errorf("%+v as %s: %d %s", tt, name, w.Code, w.Body)
			}
		}
	}
}
