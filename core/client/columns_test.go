package client_test

import (
	"errors"
	"slices"
	"testing"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// tableJob returns a job whose lines have the columns rate and size.
func tableJob(t *testing.T, lines ...string) *client.Job {
	t.Helper()
	columns, err := client.NewColumns(",", []string{"rate", "size"})
	if err != nil {
		t.Fatal(err)
	}
	job := &client.Job{Columns: columns}
	for _, line := range lines {
		job.Lines = append(job.Lines, []byte(line))
	}
	return job
}

func TestACommandWithoutPlaceholdersGetsEachColumn(t *testing.T) {
	job := tableJob(t, `0.1,"1,6"`)
	job.Argv = []string{"model", "${rate}"}
	if err := job.Prepare(); err != nil {
		t.Fatal(err)
	}
	got := slices.Clone(job.Spec.Argv)
	job.Line(1).FillAll(got)
	if want := []string{"model", "${rate}", "0.1", "1,6"}; !slices.Equal(got, want) || job.Spec.Columns == nil {
		t.Errorf("got %q with the columns %v, want %q", got, job.Spec.Columns, want)
	}
}

func TestAJobIsRefusedIfALineLacksAColumn(t *testing.T) {
	for name, change := range map[string]func(*client.Job){
		"the command":       func(j *client.Job) { j.Argv = []string{"sh", "-c", "model {size}"} },
		"default arguments": func(j *client.Job) { j.Argv = []string{"model"} },
		"a named task":      func(j *client.Job) { j.Spec = api.Spec{Name: "model", Args: []string{"{2}"}} },
		"a destination": func(j *client.Job) {
			j.Spec.Name = "model"
			j.Fetch.Rules = []client.FetchRule{{Path: "out", To: "{2}"}}
		},
	} {
		job := tableJob(t, "0.1,16", "0.2")
		change(job)
		err := job.Prepare()
		lack, _ := errors.AsType[*client.ColumnError](err)
		fault, _ := errors.AsType[*core.Fault](err)
		if lack == nil || lack.Line != 2 || fault == nil || fault.Code != core.CodeBadInput {
			t.Errorf("%s: got %v, want bad input in line 2", name, err)
		}
	}
}
