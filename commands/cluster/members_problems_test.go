package cluster_test

import (
	"cmp"
	"io"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hb/commands/apptest"
)

func TestMembersShowsProblemsOfAnOlderNodeEscaped(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{
		"/v1/status":  `{"schema":"hb.status/1","id":"1","role":"leader","cluster":{"id":"1"},"leader":{"id":"1"}}`,
		"/v1/members": `{"schema":"hb.members/1","members":[{"id":"3","name":"c","status":"dead","blame":"no answer\u001b[2J"}]}`,
		"/v1/voters":  `{"schema":"hb.voters/1","wrong_clocks":[{"name":"b","ahead_seconds":120}]}`,
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, cmp.Or(answers[r.URL.Path], "{}"))
	})}
	go func() { _ = server.Serve(listener) }()
	defer func() { _ = server.Close() }()

	cmd := exec.Command(apptest.Program(), "--socket", socket, "members", "-o", "table")
	cmd.Args[0] = "hb"
	out, err := cmd.CombinedOutput()
	for _, want := range []string{`no answer\x1b[2J`, "the clock of b is 2m ahead"} {
		if err != nil || !strings.Contains(string(out), want) {
			t.Errorf("hb members = %q, %v; want %q", out, err, want)
		}
	}
}
