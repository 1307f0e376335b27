package client

import (
	"strings"
	"testing"
	"time"

	"hb/core/api"
)

func TestMissingOutputIsNoticed(t *testing.T) {
	long := strings.Repeat("0123456789", 1000)
	for name, c := range map[string]struct {
		stdout, stderr, out, err string
		missing                  bool
	}{
		"nothing was said":             {},
		"all is there":                 {"a\n", "b\n", "a\n", "b\n", false},
		"the end of one stream is not": {"a\n", "", "a\n", "b\n", true},
		"the end of both is not":       {long, "", "END\n", "END\n", true},
		"only the end is kept":         {long, "", long[len(long)-tailLength:], "", false},
		"and less of it later":         {long, "", long[len(long)-100:], "", false},
		"a letter was cut in two":      {"größe", "", "\uFFFD\uFFFDße", "", false},
		"it is no text":                {"x\xff\xfe", "", "\uFFFD", "", false},
		"no record of it is left":      {long, "", "", "", false},
	} {
		tail := tails{}
		tail.add(&api.Output{Attempt: 1, Stream: "stdout", Data: []byte("an earlier attempt's")})
		for i := 0; i < len(c.stdout); i += 999 {
			tail.add(&api.Output{Attempt: 2, Stream: "stdout", Data: []byte(c.stdout[i:min(i+999, len(c.stdout))])})
		}
		tail.add(&api.Output{Attempt: 2, Stream: "stderr", Data: []byte(c.stderr)})
		task := &api.Task{Result: &api.Result{StdoutTail: c.out, StderrTail: c.err}}
		if got := tail.missing(task); got != c.missing {
			t.Errorf("%s: missing %v", name, got)
		}
	}
	if (&tails{}).missing(&api.Task{}) {
		t.Error("a task that has not ended misses output")
	}
}

func TestAShortOutputIsCompletedFromTheRecord(t *testing.T) {
	long := strings.Repeat("0123456789", 1000)
	for name, c := range map[string]struct {
		stdout, stderr, keptOut, keptErr string // what was printed, what the record has
		more                             string
	}{
		"all is there":                   {"a\n", "b\n", "a\n", "b\n", ""},
		"nothing is there":               {"", "", "a\n", "b\n", "stdout a\nstderr b\n"},
		"the end is not":                 {"a\n", "", "a\nb\n", "", "stdout b\n"},
		"it is longer than the record":   {"", "", long[:tailLength], "", ""},
		"it is long, and its end is not": {long, "", "END\n", "", ""},
		"it is no text":                  {"", "", "\uFFFD", "", ""},
		"no record of it is left":        {"", "", "", "", ""},
	} {
		var tail tails
		tail.add(&api.Output{Attempt: 1, Stream: "stdout", Data: []byte("an earlier attempt's")})
		if c.stdout+c.stderr != "" {
			tail.add(&api.Output{Attempt: 2, Stream: "stdout", Data: []byte(c.stdout)})
			tail.add(&api.Output{Attempt: 2, Stream: "stderr", Data: []byte(c.stderr)})
		}
		task := &api.Task{
			Attempts: []api.Attempt{{N: 1}, {N: 2}},
			Result:   &api.Result{StdoutTail: c.keptOut, StderrTail: c.keptErr},
		}
		more := ""
		if err := tail.complete(task, func(piece *api.Output) error {
			tail.add(piece)
			more += piece.Stream + " " + string(piece.Data)
			return nil
		}); err != nil || more != c.more {
			t.Errorf("%s: %q more, %v", name, more, err)
		}
		if tail.missing(task) && c.more != "" {
			t.Errorf("%s: something is missing still", name)
		}
	}
	if err := (&tails{}).complete(&api.Task{}, nil); err != nil {
		t.Error(err)
	}
}

func TestOutputThatHasExpiredIsCalledSo(t *testing.T) {
	now, reason := time.Now(), "no space left on device"
	long := now.Add(-2 * time.Hour)
	for want, task := range map[string]*api.Task{
		"the member has deleted it":            {Ended: &long, Result: &api.Result{}},
		"the member could not store it: no sp": {Ended: &long, Result: &api.Result{OutputLost: &reason}},
		"the member has stored no more":        {Ended: &now, Result: &api.Result{}},
	} {
		if got := whyMissing(task, false, now); !strings.HasPrefix(got, want) {
			t.Errorf("it says %q, not %q", got, want)
		}
	}
}

func TestOutputThatWasDeletedEarlyIsCalledSo(t *testing.T) {
	now := time.Now()
	got := whyMissing(&api.Task{Ended: &now, Result: &api.Result{}}, true, now)
	if want := "the member no longer has it"; !strings.HasPrefix(got, want) {
		t.Errorf("it says %q, not %q", got, want)
	}
}

func TestAShortOutputSurvivesAFullDisk(t *testing.T) {
	for id, want := range map[string]string{"task": "hello", "task.3": ""} {
		task := &api.Task{ID: id, Result: &api.Result{StdoutTail: "hello", Truncated: true, OutputLost: new("no space")}}
		got := ""
		if err := new(tails).complete(task, func(o *api.Output) error { got += string(o.Data); return nil }); err != nil || got != want {
			t.Errorf("%s: printed %q, %v; want %q", id, got, err, want)
		}
	}
}

func TestEqualEndsDoNotHideACut(t *testing.T) {
	zeros := make([]byte, 2*tailLength)
	task := &api.Task{Attempts: []api.Attempt{{N: 1}}, Result: &api.Result{StdoutTail: string(zeros[:tailLength])}}
	for name, c := range map[string]struct {
		tail  tails
		whole bool
	}{
		"a byte is missing":                      {tails{total: 2*tailLength + 1}, false},
		"the end was not reported":               {tails{cut: true}, false},
		"all came before the node was restarted": {tails{total: 2 * tailLength, cut: true}, true},
	} {
		c.tail.add(&api.Output{Attempt: 1, Stream: "stdout", Data: zeros})
		if err := c.tail.complete(task, nil); err != nil || c.tail.whole(task) != c.whole {
			t.Errorf("%s: whole is %t, %v; want %t", name, c.tail.whole(task), err, c.whole)
		}
	}
}
