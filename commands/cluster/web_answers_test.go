package cluster_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"testing"

	"hb/commands/cluster/web"
	"hb/commands/doctor/judge"
)

// reader is a browser without a page: what it gets is what the page shows.
type reader struct {
	t      *testing.T
	client http.Client
	root   string
}

// read opens the page of a scene.
func read(t *testing.T, s *scene) *reader {
	t.Helper()
	root, secret, _ := strings.Cut(openPage(t, serveScene(t, s)), "#enter=")
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &reader{t: t, client: http.Client{Jar: jar}, root: root}
	resp, err := r.client.Post(root+"enter", "text/plain", strings.NewReader(secret))
	if err != nil || resp.StatusCode != http.StatusNoContent {
		t.Fatalf("%v, %v", resp, err)
	}
	resp.Body.Close()
	return r
}

// get asks for what must be answered with a status, and reads it.
func (r *reader) get(path string, status int, into any) {
	r.t.Helper()
	resp, err := r.client.Get(r.root + "data/" + path)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status {
		r.t.Fatalf("%s: HTTP %d, want %d: %s, %v", path, resp.StatusCode, status, text, err)
	}
	if err := json.Unmarshal(text, into); err != nil {
		r.t.Fatalf("%s: %v in %s", path, err, text)
	}
}

// found are the IDs of findings.
func found(list []judge.Finding) (ids []string) {
	for _, f := range list {
		ids = append(ids, f.ID)
	}
	return ids
}

func TestThePageNamesWhatIsWrongTheWorstFirst(t *testing.T) {
	for _, c := range []struct {
		scene scene
		look  []string
	}{
		{scene{members: 1}, nil},
		{scene{members: 12, tasks: 40}, nil},
		{
			scene{members: 12, tasks: 40, trouble: true},
			[]string{"no-quorum", "member-unfit", "member-suspect"},
		},
	} {
		r := read(t, &c.scene)
		var look web.Overview
		r.get("look", 200, &look)
		var work web.WorkView
		r.get("work", 200, &work)
		if got := found(look.Wrong); !slices.Equal(got, c.look) {
			t.Errorf("%d members, trouble %v: %v", c.scene.members, c.scene.trouble, got)
		}
		for _, f := range look.Wrong {
			if f.What == "" || len(f.Remedy) == 0 {
				t.Errorf("%+v says not what to do", f)
			}
		}
		var story web.Story
		r.get("story", 200, &story)
		if len(look.Members) != c.scene.members || len(story.Events) == 0 || story.Lanes[0].Name != "leader" {
			t.Errorf("%d members, %+v", len(look.Members), story)
		}
		cursor := look.Cursor
		if r.get("look?since="+cursor, 200, &look); look.Cursor != cursor || cursor == "0" {
			t.Errorf("nothing has happened, and the cursor went from %s to %s", cursor, look.Cursor)
		}
	}
}

func TestThePageGetsTasksAndWhatTheyPrintWhileTheyRun(t *testing.T) {
	r := read(t, &scene{members: 3, tasks: 12})
	var list, running []web.TaskRow
	r.get("tasks?limit=5", 200, &list)
	r.get("tasks?limit=50&status=running&status=assigned", 200, &running)
	if len(list) != 5 || len(running) != 4 || list[0].ID != running[0].ID || list[0].Command != "python3 train.py --epochs 40" || list[4].Status != "succeeded" {
		t.Fatalf("%+v\n%+v", list, running)
	}
	var task struct{ Status, Command string }
	if r.get("task?id="+list[0].ID, 200, &task); task.Status != "running" || task.Command != list[0].Command {
		t.Errorf("%+v", task)
	}
	for i, ended := range []bool{false, true} {
		resp, err := r.client.Get(r.root + "data/output?id=" + list[4*i].ID)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		printed, lines := []byte{}, bufio.NewReader(resp.Body)
		for line := (web.OutputLine{}); !line.Ended && (ended || !bytes.Contains(printed, []byte("newer"))); {
			text, err := lines.ReadBytes('\n')
			if err == nil {
				line = web.OutputLine{}
				err = json.Unmarshal(text, &line)
			}
			if err != nil || line.Fault != "" {
				t.Fatalf("%v, %s", err, text)
			}
			for _, piece := range line.Pieces {
				printed = append(printed, piece.Data...)
			}
		}
		if n := bytes.Count(printed, []byte("\n")); n != 41 {
			t.Errorf("%d lines, want 41: %s", n, printed)
		}
	}
	var fault struct{ Message string }
	if r.get("task?id=nonsense", 404, &fault); fault.Message == "" {
		t.Error("it does not say why there is no such task")
	}
	var mesh web.MeshView
	if r.get("mesh", 200, &mesh); len(mesh.Trips) != 3 || mesh.Trips[0][0] != nil || mesh.Trips[0][1] == nil || len(mesh.Wrong) != 0 {
		t.Errorf("%+v", mesh)
	}
}

func TestTheHeadlineCountsProblemsThatShareALine(t *testing.T) {
	var look web.Overview
	read(t, &scene{members: 3, tasks: 4, failing: 5}).get("look", 200, &look)
	if len(look.Wrong) != 1 || look.Count != 5 {
		t.Errorf("five failed schedules are %d things in %d lines", look.Count, len(look.Wrong))
	}
}
