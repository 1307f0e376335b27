package render

import (
	"os/exec"
	"strings"
	"testing"
)

func TestEnvIsSuggestedOnlyIfItRunsTheCommand(t *testing.T) {
	for line, want := range map[string]bool{
		"A=1 ls /":           true,
		"A=1 B=2 printenv B": true,
		"A=1 cd /":           false,
		"A=1 B=2 export A":   false,
		"A=1 B=2":            false,
	} {
		_, command, got := strings.Cut(ShellHint(strings.Fields(line)), "needs env: ")
		if got != want {
			t.Errorf("%s: suggests env = %v, want %v", line, got, want)
		}
		if !got {
			continue
		}
		if out, err := exec.Command("sh", "-c", command).CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", command, err, out)
		}
	}
}
