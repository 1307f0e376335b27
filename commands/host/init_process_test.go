package host

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"hb/commands/console"
)

// The script ends only when its orphan is gone, which a process that nobody waits for is not.
func TestTheFirstProcessOfAContainerWaitsForOrphans(t *testing.T) {
	if os.Getenv("HB_TEST_FIRST") != "" {
		err := runAsInit("/bin/sh", []string{"sh", "-c", `orphan=$(sh -c 'true >/dev/null & echo $!'); while kill -0 $orphan 2>/dev/null; do :; done; exit 7`})
		os.Exit(console.Report(os.Stderr, err, false))
	}
	if err := exec.Command("unshare", "-rpf", "true").Run(); err != nil {
		t.Skip("SKIPPED: this machine gives no process namespaces, so it is NOT tested that hb node waits for orphans as the first process: ", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "unshare", "-rpf", "--kill-child", os.Args[0], "-test.run", "^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), "HB_TEST_FIRST=1")
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 7 {
		t.Errorf("it ended with %v: %s", err, out)
	}
}
