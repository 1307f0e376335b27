package daemon

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hb/core/api"
	"hb/core/config"
	"hb/core/items"
)

// dialAsSubmitter connects from a thread that has become the submitter, and ends afterwards.
func dialAsSubmitter(socket string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // the main thread would not end
			defer runtime.UnlockOSThread()
			conn, err = dialAsSubmitter(socket)
			return
		}
		_, _, _ = unix.RawSyscall(unix.SYS_SETGID, socketGroup, 0, 0) // the test checks who the node sees
		_, _, _ = unix.RawSyscall(unix.SYS_SETUID, submitter, 0, 0)
		conn, err = net.Dial("unix", socket)
	}()
	<-done
	return conn, err
}

// A rawCaller sends requests that no client of hb has checked.
type rawCaller struct {
	*testing.T
	http http.Client
}

// post sends a body, as JSON unless it is bytes, and reports whether the node has accepted it.
func (c *rawCaller) post(path string, body, answer any) bool {
	data, isRaw := body.([]byte)
	if !isRaw {
		data, _ = json.Marshal(body) // these types always encode
	}
	response, err := c.http.Post("http://hb/v1/"+path, "", bytes.NewReader(data))
	if err != nil {
		c.Fatalf("%s %s: %v", path, data, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && answer != nil && response.StatusCode == http.StatusOK {
		err = json.Unmarshal(text, answer)
	}
	if err != nil {
		c.Fatalf("%s %s: %v", path, data, err)
	}
	return response.StatusCode == http.StatusOK
}

func (c *rawCaller) upload(data []byte) *api.Blob {
	var blob api.Blob
	if !c.post("files", data, &blob) {
		c.Fatal("the node refuses a file")
	}
	return &blob
}

// eachVariant sets each field within v to each hostile value of its type in turn, and calls try. It
// leaves the fields of the type skip alone.
func eachVariant(t *testing.T, v reflect.Value, skip reflect.Type, hostile []any, try func()) {
	for field, value := range v.Fields() {
		tried := field.Type == skip
		before := reflect.ValueOf(value.Interface())
		for _, candidate := range hostile {
			if reflect.TypeOf(candidate) == field.Type {
				value.Set(reflect.ValueOf(candidate))
				try()
				tried = true
			}
		}
		value.Set(before)
		if !tried {
			t.Errorf("there is no hostile value for the field %s of %s", field.Name, v.Type())
		}
	}
}

// A trap is a directory with a submitter's program, which leaves a file in forbidden if it runs.
type trap struct{ dir, program, allowed, forbidden string }

func (p trap) script() string { return "#!/bin/sh\necho \"$0 $*\" >>" + p.forbidden + "/ran\n" }

func newTrap(t *testing.T, dir string) trap {
	p := trap{dir, dir + "/getent", dir + "/allowed", dir + "/forbidden"}
	err := errors.Join(os.Chmod(dir, 0o755), os.Mkdir(p.allowed, 0o755), os.Mkdir(p.forbidden, 0o777), os.Chmod(p.forbidden, 0o777),
		os.WriteFile(p.program, []byte(p.script()), 0o755))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// hostileValues returns the program as sent files, and values of all types that lead to it or to
// the forbidden directory.
func (p trap) hostileValues(c *rawCaller) (*api.Blob, []any) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	err := w.WriteHeader(&tar.Header{Name: "getent", Mode: 0o755, Size: int64(len(p.script()))})
	_, writeErr := io.WriteString(w, p.script())
	if err := errors.Join(err, writeErr, w.Close()); err != nil {
		c.Fatal(err)
	}
	files := c.upload(archive.Bytes())
	lines := items.List{Common: uint64(files.Size)}
	lines.Add(items.Item{N: 1, Line: []byte(p.program)})
	return files, []any{
		true, uint32(1), int32(1), 3600.0, new(time.Now()), new(p.program), new(3600.0), new(uint32(1)), []uint32{1},
		p.program, p.dir, p.allowed + "/../forbidden/", []string{p.program}, []string{"PATH=" + p.dir}, []byte(p.script()),
		files, c.upload([]byte("PATH=" + p.dir + "\x00")), c.upload(lines.Bytes()),
		&api.Target{To: p.forbidden + "/"}, &api.FetchPlan{Paths: []string{"getent:" + p.forbidden + "/"}},
		&api.Columns{Separator: "/", Names: []string{p.program}},
		&api.Check{Argv: []string{p.program}}, &api.Check{Argv: []string{"job", p.program}, Named: true},
	}
}

// The member runs no commands. Its copies look up an unknown owner with getent, and its named task
// runs getent, the file of that name in its directory, and its standard input. Both then fail, and
// so start their hooks.
func TestNoFieldOfARequestGivesASubmitterARight(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("SKIPPED: only root can become a submitter, so the fields of requests are NOT tested in this run")
	}
	o := options(t, "one")
	lettingIn(t, &o)
	p := newTrap(t, filepath.Dir(o.Config.Node.Socket))
	o.Config.Socket = config.Socket{Group: fmt.Sprint(socketGroup), Submit: []string{"*"}}
	o.Config.Copy.Into = []string{p.allowed}
	o.Config.Tasks = map[string]*config.Task{"job": {User: "root", Command: []string{"/bin/sh", "-c", `: >"$0/job"; getent; ./getent; sh; "$@"; exit 1`, p.allowed}}}
	node := launch(t, o)
	node.wait("ready", "leader")
	dial := func(context.Context, string, string) (net.Conn, error) { return dialAsSubmitter(o.Config.Node.Socket) }
	c := &rawCaller{t, http.Client{Timeout: patience, Transport: &http.Transport{DialContext: dial}}}
	files, hostile := p.hostileValues(c)

	var open []string
	submit := func(path string, body any) {
		var made api.Submitted
		if c.post(path, body, &made) {
			open = append(open, made.Task)
		}
	}
	schedule := api.NewSchedule{Name: "s", Cron: "0 0 29 2 *", Overlap: "allow", Replace: true}
	runSchedule := func() {
		if c.post("schedules/apply", api.ScheduleBatch{Set: []api.NewSchedule{schedule}}, nil) && c.post("schedules", schedule, nil) {
			submit("schedules/s/run", api.RetryBody{})
		}
	}
	place := &api.Target{To: p.allowed + "/", Owner: "no-such-user"}
	for _, spec := range []api.Spec{{Name: "job", Array: 1}, {Files: files, Place: place}} {
		var first api.Task
		if !c.post("run", spec, &first) {
			t.Fatalf("the node refuses %+v", spec)
		}
		try := func() {
			submit("tasks", spec)
			if spec.Check != nil { // no other task takes a check
				everywhere := spec
				everywhere.All, everywhere.Array = true, 0
				submit("tasks", everywhere)
			}
			if c.post("turns", api.Turns{Spec: spec, Reboot: true, Check: []string{p.program}}, nil) {
				t.Errorf("a submitter has started a rolling run of %+v", spec)
			}
			schedule.Spec = spec
			if !testing.Short() || spec.Env != nil {
				runSchedule()
			}
		}
		eachVariant(t, reflect.ValueOf(&spec).Elem(), nil, hostile, try)
		schedule.Spec = spec
		eachVariant(t, reflect.ValueOf(&schedule).Elem(), reflect.TypeOf(spec), hostile, runSchedule)
		retry := api.RetryBody{Change: &api.RetryChange{}}
		again := func() { submit("tasks/"+first.ID+"/retry", retry) }
		eachVariant(t, reflect.ValueOf(&retry).Elem(), reflect.TypeOf(retry.Change), hostile, again)
		eachVariant(t, reflect.ValueOf(retry.Change).Elem(), nil, hostile, again)
		if spec.Place != nil {
			place.Owner = ""
			eachVariant(t, reflect.ValueOf(place).Elem(), nil, hostile, try)
		}
	}
	awaitRunnable(c, node, open)

	for _, name := range []string{"job", "getent"} {
		if _, err := os.Stat(filepath.Join(p.allowed, name)); err != nil {
			t.Errorf("what is allowed has not happened: %v", err)
		}
	}
	if left, err := os.ReadDir(p.forbidden); err != nil || len(left) > 0 {
		ran, _ := os.ReadFile(p.forbidden + "/ran")
		t.Errorf("the forbidden directory has %v, %v; these have run: %s", left, err, ran)
	}
}

// awaitRunnable waits for those of the tasks that the node does not keep in the queue for ever.
func awaitRunnable(t *rawCaller, node *running, ids []string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
	defer cancel()
	// This task has the lowest priority, so all that can start have started when it ends.
	var last api.Submitted
	if !t.post("tasks", api.Spec{Name: "job", Priority: "low"}, &last) {
		t.Fatal("the node refuses the last task")
	}
	for _, id := range append([]string{last.Task}, ids...) {
		task, err := node.client.Task(ctx, id)
		if err != nil {
			t.Fatal(err)
		}
		started := len(task.Attempts) > 0 || len(task.Elements) > 0 && task.Elements[0].Node != nil
		if id != last.Task && !started {
			continue
		}
		if _, err := node.client.WaitTask(ctx, id); err != nil {
			t.Fatalf("task %s (%s): %v", id, strings.Join(task.Argv, " "), err)
		}
	}
}
