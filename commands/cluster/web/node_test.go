package web

import (
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

// olderNode returns a source whose node has these records, and knows no pages of elements.
func olderNode(t *testing.T, records map[string]api.Task) *source {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(records[filepath.Base(r.URL.Path)]) // the client notices
	})}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close() })
	return &source{client: client.New(socket)}
}

func TestAListOfAnOlderNodeIsSearchedHere(t *testing.T) {
	p := olderNode(t, map[string]api.Task{"list": {Elements: []api.Element{
		{N: 1, Status: api.Succeeded, Item: new("a.WAV")},
		{N: 2, Status: api.Failed, Item: new("b.mp3")},
		{N: 3, Status: api.Failed, Item: new("c.wav")},
	}}})
	answer, err := p.task(t.Context(), httptest.NewRequest("GET", "/?id=list&find=Wav", nil))
	if err != nil {
		t.Fatal(err)
	}
	got := answer.(TaskView)
	if got.Matching != 2 || got.Counts[api.Failed] != 2 || len(got.Elements) != 2 || got.Elements[0].N != 3 {
		t.Errorf("got %+v with %+v, want the elements 3 and 1, and 2 failures in all", got, got.Elements)
	}
}

func TestAFailedRunShowsItsLastLine(t *testing.T) {
	p := olderNode(t, map[string]api.Task{
		"plain":  {Result: &api.Result{StdoutTail: "copying\n", StderrTail: "50%\rdisk full\nhint: make room\n \n"}},
		"hidden": {Result: &api.Result{TailTruncated: true}},
		"all":    {Elements: []api.Element{{N: 1, Status: api.Succeeded}, {N: 2, Status: api.Failed}}},
		"all.2":  {Result: &api.Result{StdoutTail: "no route"}},
	})
	for id, want := range map[string]string{"plain": "disk full", "hidden": "", "all": "no route"} {
		if got := p.lastLineOf(t.Context(), id); got != want {
			t.Errorf("%s: got %q, want %q", id, got, want)
		}
	}
}
