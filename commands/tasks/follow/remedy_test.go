package follow

import (
	"errors"
	"strings"
	"testing"

	"hb/core"
	"hb/core/api"
)

func TestTheRetryLineRaisesTheLimitsThatWereReached(t *testing.T) {
	killed := &api.Result{OutOfMemory: true}
	for want, task := range map[string]*api.Task{
		"ID":                 {Status: api.TimedOut}, // the limit is in hb.toml
		"--need mem=1G ID":   {Result: killed, Need: []string{"gpu=1", "mem=512M"}},
		"--need mem=SIZE ID": {Result: killed, Argv: []string{"sort"}},
		"--failed --time-limit 3h --need mem=4G ID": {
			Array: 2, TimeLimit: new(5400.0), Need: []string{"mem=2G"}, Elements: []api.Element{{Status: api.TimedOut}, {OutOfMemory: true}},
		},
	} {
		task.ID = "ID"
		if got, _ := failuresOf(task).retryLine(task); got != "hb task retry "+want {
			t.Errorf("got %q, want the arguments %q", got, want)
		}
	}
}

func TestNoHintAsksForMoreThanTheDefinitionAllows(t *testing.T) {
	for key, task := range map[string]*api.Task{
		"time_limit": {Status: api.TimedOut, TimeLimit: new(2.0), AskedTimeLimit: 3600},
		"memory":     {Result: &api.Result{OutOfMemory: true}, Need: []string{"mem=1G"}, AskedNeed: []string{"mem=8G"}},
	} {
		f := failuresOf(task)
		line, changes := f.retryLine(task)
		if changes || !strings.Contains(f.definitionHint(task), key) {
			t.Errorf("got %q and %q; want no flag, and a hint at %s", line, f.definitionHint(task), key)
		}
	}
}

func TestTheHintAtADefinitionNamesTheTimeToAskFor(t *testing.T) {
	task := &api.Task{Status: api.TimedOut, TimeLimit: new(1.5), AskedTimeLimit: 3}
	if got := failuresOf(task).definitionHint(task); !strings.Contains(got, "ask for 3s") {
		t.Errorf("got %q, want the advice to ask for 3s", got)
	}
}

func TestNoHintAdvisesWhatTheRecordRulesOut(t *testing.T) {
	killed := &api.Result{OutOfMemory: true}
	for name, task := range map[string]*api.Task{
		"the limit of a definition": {Result: killed},
		"hb exec":                   {Result: killed, Argv: []string{"sort"}, Exec: true},
		"no limit on failures":      {Status: api.Failed, Array: 3, Progress: &api.Progress{Total: 3, Done: 2}},
	} {
		if line, changes := failuresOf(task).retryLine(task); changes {
			t.Errorf("%s: got %q, want no option", name, line)
		}
	}
	for name, task := range map[string]*api.Task{
		"a missing user":        {Exit: new(126), Result: &api.Result{Error: new("there is no user nemo")}},
		"a missing interpreter": {Exit: new(127), Result: &api.Result{Error: new("/bin/sh: its interpreter /x is missing")}},
		"unknown sent files":    {Exit: new(127), Result: &api.Result{Error: new("/bin/sh: command not found")}, Files: &api.Blob{}},
	} {
		task.Argv = []string{"/bin/sh"}
		if hint := startHint(task, nil); hint != "" {
			t.Errorf("%s: got %q, want no hint", name, hint)
		}
	}
}

func TestOnlyTheSharedUserIsBlamedOnRunAs(t *testing.T) {
	closed := &api.Result{Error: new("cannot change to /x: the task's user may not enter /x")}
	for name, c := range map[string]struct {
		task api.Task
		want bool
	}{
		"a command":    {api.Task{Argv: []string{"pwd"}}, true},
		"--user":       {api.Task{Argv: []string{"pwd"}, User: "alice"}, false},
		"from root":    {api.Task{Argv: []string{"pwd"}, By: new("root@web1")}, false},
		"hb exec":      {api.Task{Argv: []string{"pwd"}, Exec: true}, false},
		"a named task": {api.Task{Name: "backup"}, false},
	} {
		c.task.Result, c.task.Exit = closed, new(125)
		fault, _ := errors.AsType[*core.Fault](exitError(&c.task, nil))
		if hint := fault.Hint; strings.Contains(hint, "run_as") != c.want {
			t.Errorf("%s: got %q", name, hint)
		}
	}
}

func TestAListIsNotToldToRetryACommandThatCannotStart(t *testing.T) {
	for want, task := range map[string]*api.Task{
		`sh -c 'echo "${1}"' sh`:    {Argv: []string{"echo {}"}},
		`sh -c 'ls | wc "${1}"' sh`: {Argv: []string{"ls | wc", "{}"}},
		"a variable needs env":      {Argv: []string{"FOO={}", "env"}},
		`sh -c 'eval "$1"' sh {}`:   {Argv: []string{"{}"}},
		"submit the list again":     {Argv: []string{"./job", "{}"}, Files: &api.Blob{}},
	} {
		if got := listStartHint(task, nil, true, true); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q in it", task.Argv, got, want)
		}
	}
	if got := listStartHint(&api.Task{Argv: []string{"convert", "{}"}}, nil, true, true); got != "" {
		t.Errorf("a program that can be installed: got %q, want no hint", got)
	}
}
