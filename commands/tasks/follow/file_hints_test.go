package follow

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"hb/core/api"
	"hb/core/client"
)

func TestHintsForLocalFilesFollowWhatWasSent(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	err := os.CopyFS(dir, fstest.MapFS{
		"s.sh":     {Data: []byte("#!/bin/sh\n"), Mode: 0o755},
		"p.py":     {Data: []byte("print(1)\n")},
		"prog":     {Data: []byte("\x7fELF"), Mode: 0o755},
		"sub/tool": {Data: []byte("\x7fELF"), Mode: 0o755},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		task api.Task
		send []client.File
		want string
	}{
		{api.Task{Argv: []string{"s.sh"}}, []client.File{{Path: "s.sh"}}, "name it as ./s.sh"},
		{api.Task{Argv: []string{"s.sh"}}, []client.File{{Path: ".", Name: "."}}, "name it as ./s.sh"},
		{api.Task{Argv: []string{"s.sh"}}, []client.File{{Path: "s.sh", Name: "t.sh"}}, "name it as ./t.sh"},
		{api.Task{Argv: []string{"tool"}}, []client.File{{Path: "sub/tool", Name: "sub/tool"}}, "name it as ./sub/tool"},
		{api.Task{Argv: []string{"./tool"}}, []client.File{{Path: "sub"}}, "name it as ./sub/tool"},
		{api.Task{Argv: []string{"s.sh"}}, []client.File{{Path: "p.py"}}, "there: --script s.sh"},
		{api.Task{Argv: []string{"s.sh"}, Files: &api.Blob{}}, nil, "there: --script s.sh"},
		{api.Task{Argv: []string{"prog"}, Cwd: &dir, Here: true}, nil, "name the file as ./prog"},
		{api.Task{Argv: []string{"./prog"}, Cwd: new("/usr")}, nil, "without --here and --cwd, "},
		{api.Task{Argv: []string{"./s.sh a"}}, nil, ": --send ./s.sh -- sh -c './s.sh a'"},
		{api.Task{Argv: []string{"./s.sh a"}, Cwd: &dir, Here: true}, nil, ": sh -c './s.sh a'"},
		{api.Task{Argv: []string{"A=1", "./s.sh"}}, nil, ": --send ./s.sh -- env A=1 ./s.sh"},
		{api.Task{Argv: []string{"p.py"}}, nil, "#! line, and then --script p.py"},
	} {
		c.task.Result = &api.Result{Error: new(c.task.Argv[0] + ": command not found")}
		if c.send != nil {
			c.task.Files = &api.Blob{}
		}
		if got := startHint(&c.task, &client.Job{Send: c.send}); !strings.Contains(got, c.want) {
			t.Errorf("%q, sending %v: got %q, want %q in it", c.task.Argv, c.send, got, c.want)
		}
	}
	named := &api.Task{Argv: []string{"./s.sh"}, Files: &api.Blob{}}
	if got := fileHint(named, &client.Job{Send: []client.File{{Path: "s.sh"}}}); got != "" {
		t.Errorf("a file that was sent and is named correctly: got %q, want no hint", got)
	}
}
