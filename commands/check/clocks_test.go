package check

import (
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hb/core/api"
	"hb/core/client"
)

func TestCheckWarnsOfWrongClocksAndWhatTheyLeft(t *testing.T) {
	now, id := time.Date(2026, 3, 2, 0, 0, 0, 0, time.UTC), "1"
	future := now.AddDate(0, 0, 20)
	for want, change := range map[string]func(*Facts){
		"": func(v *Facts) {
			v.schedules = []api.Schedule{{Name: "rewound", Last: &future, Next: []time.Time{now}}}
		},
		"wrong clocks: b is 2m behind": func(v *Facts) { v.clocks = []api.WrongClock{{Name: "b", Ahead: -120}} },
		"tick (next due 2026-03-22": func(v *Facts) {
			v.schedules = []api.Schedule{{Name: "tick", Last: &future, Next: []time.Time{future}}}
		},
		"hb resume --cluster": func(v *Facts) { v.status.Paused = true },
	} {
		v := &Facts{now: now, led: true, disk: -1, status: &api.Status{Cluster: api.Cluster{ID: &id}}, members: &api.Members{}}
		change(v)
		if got := v.Judge(DefaultLimits()); (got.Code == int(Warning)) != (want != "") || !strings.Contains(got.Summary, want) {
			t.Errorf("want %q, got %s: %s", want, got.Status, got.Summary)
		}
	}
}

func TestWorkFindsWrongClocks(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{
		"/v1/status":  `{"schema":"hb.status/1"}`,
		"/v1/members": `{"schema":"hb.members/1"}`,
		"/v1/voters":  `{"schema":"hb.voters/1","wrong_clocks":[{"name":"b","ahead_seconds":120}]}`,
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, answers[r.URL.Path])
	})}
	go func() { _ = server.Serve(listener) }()
	defer func() { _ = server.Close() }()

	found, err := Work(t.Context(), client.New(socket), nil)
	if err != nil || len(found) != 1 || found[0].What != "wrong clocks: b is 2m ahead" {
		t.Errorf("Work = %+v, %v; want the clock of b", found, err)
	}
}
