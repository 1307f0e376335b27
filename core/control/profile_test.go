package control

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"strings"
	"testing"
)

// getProfile requests a profile as a client that disconnects at once, which ends a recording.
func getProfile(right Right, path string) *httptest.ResponseRecorder {
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), callerKey{}, Caller{Right: right}))
	cancel()
	w := httptest.NewRecorder()
	NewServer(nil).ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/debug/pprof/"+path, nil))
	return w
}

func TestProfiles(t *testing.T) {
	const gzipMagic = "\x1f\x8b"
	for _, tt := range []struct {
		right  Right
		path   string
		status int
		want   string
	}{
		{Admin, "profile", 200, gzipMagic},
		{Admin, "heap", 200, gzipMagic},
		{Admin, "trace?seconds=300", 200, " trace\x00"},
		{Admin, "goroutine?debug=2", 200, "TestProfiles"},
		{Admin, "profile?seconds=301", 400, "1 to 300"},
		{Admin, "profile?seconds=5s", 400, "decimal number"},
		{Admin, "heap?seconds=5", 400, "takes no seconds"},
		{Admin, "heap?debug=3", 400, "0, 1 or 2"},
		{Admin, "profile?debug=1", 400, "no text form"},
		{Admin, "cmdline", 404, "no profile is named"},
		{Submit, "heap", 403, "only administrators"},
	} {
		if w := getProfile(tt.right, tt.path); w.Code != tt.status || !strings.Contains(w.Body.String(), tt.want) {
			t.Errorf("%s with right %v = %d %.200q, want %d and %q", tt.path, tt.right, w.Code, w.Body, tt.status, tt.want)
		}
	}
}

func TestSecondCPUProfileIsRefused(t *testing.T) {
	if pprof.StartCPUProfile(io.Discard) == nil { // otherwise go test records one
		defer pprof.StopCPUProfile()
	}
	if w := getProfile(Admin, "profile"); w.Code == http.StatusOK || !strings.Contains(w.Body.String(), "already in use") {
		t.Errorf("got %d %.200q, want a refusal", w.Code, w.Body)
	}
}
