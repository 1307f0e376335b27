package schedule

import (
	"os/exec"
	"strings"
	"testing"

	"hb/core/text/cron"
)

func TestAListShowsTheCommandOfAJobWithMail(t *testing.T) {
	job := &cron.Entry{Command: "backup 'my files'", Env: []string{"MAILTO=root"}}
	got := importedJob([]string{"/bin/sh", "-c", jobScript(job, nil, false, true)})
	if !strings.HasSuffix(got, " "+job.Command) {
		t.Errorf("got %q, want %q", got, job.Command)
	}
}

func TestAJobThatNeedsItsHomeDoesNotRunWithoutIt(t *testing.T) {
	for _, needsHome := range []bool{false, true} {
		run := exec.Command("/bin/sh", "-c", jobScript(&cron.Entry{Command: "echo ran"}, nil, false, needsHome))
		run.Env = []string{"HOME=" + t.TempDir() + "/missing"}
		out, err := run.Output()
		if (err != nil) != needsHome || (len(out) == 0) != needsHome {
			t.Errorf("needsHome = %t: output %q, error %v", needsHome, out, err)
		}
	}
}

func TestOnlyAVariableWithoutQuotesIsEmptyForDebian(t *testing.T) {
	for line, refused := range map[string]bool{`MAILTO=""`: false, "KEY=abc=": false, "MAILTO=": true} {
		entries, _ := cron.ParseTable(line+"\n@daily true\n", false)
		if why := debianRefuses(&entries[0]); (why != "") != refused {
			t.Errorf("%s: got %q", line, why)
		}
	}
}
