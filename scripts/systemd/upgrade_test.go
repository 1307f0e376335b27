package systemd

import (
	"os"
	"os/exec"
	"testing"

	"hb/core/wire/released"
)

// TestARollingUpgradeKeepsTheSchedulesAndAlertsOfUsers runs testdata/upgrade.steps, which begin with the
// package of the last release.
func TestARollingUpgradeKeepsTheSchedulesAndAlertsOfUsers(t *testing.T) {
	if *examplesDeb == "" {
		t.Skip("SKIPPED: the upgrade of packages takes long, so it is NOT run here; scripts/soak examples runs it")
	}
	files := prepareFiles(t)
	prepare := exec.Command("bash", "-ec", `
		git -C ../.. archive "$2" | tar -x -C "$3"
		ARCH=$(go env GOARCH) "$3/scripts/release"
		cp "$3"/dist/*.deb "$1/old.deb"`, "bash", files, released.Last(t).Commit, t.TempDir())
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	steps, err := os.ReadFile("testdata/upgrade.steps")
	if err != nil {
		t.Fatal(err)
	}
	sections, problems := parseSteps(string(steps), nil)
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	l := newLab(t, files)
	for _, s := range sections {
		l.runSection(t, s)
	}
}
