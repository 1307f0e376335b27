package schedule

import (
	"io"
	"strings"
	"testing"

	"hb/commands/console"
	"hb/core/api"
	"hb/core/client"
)

func TestASignalDuringAnUploadEndsApply(t *testing.T) {
	const keys = "\ncron = '@yearly'\ncommand = 'true'\n"
	uploads := 0
	c := &Command{
		Console: &console.Console{Stdin: strings.NewReader("[schedules.a]" + keys + "[schedules.b]" + keys), Stderr: io.Discard},
		Define: func(*Entry) (*Definition, error) {
			return &Definition{NewSchedule: &api.NewSchedule{}, Job: &client.Job{}}, nil
		},
		Upload: func(*client.Job) error {
			uploads++
			return console.ErrInterrupted
		},
	}
	if err := c.Apply("-", false); err != console.ErrInterrupted || uploads != 1 {
		t.Errorf("got %v after %d uploads, want the interruption after 1", err, uploads)
	}
}
