package runnerd

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hb/core/wire"
)

// unflagged is set aside before any test starts an attempt.
var unflagged = startCleanThread()

func TestOnlyAnAttemptThatAllowsSetuidRunsWithoutNoNewPrivs(t *testing.T) {
	// Earlier tests have set the flag on threads of this process, though never on its first one.
	status, err := os.ReadFile("/proc/self/status")
	if err != nil || !strings.Contains(string(status), "NoNewPrivs:\t0") {
		t.Skip("SKIPPED: this process has no_new_privs itself, so allow_setuid is NOT tested in this run")
	}
	if os.Getenv("HB_TEST_FRESH") == "" {
		cmd := exec.Command("/proc/self/exe", "-test.run", "^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), "HB_TEST_FRESH=1")
		var out []byte
		unflagged.do(func() { out, err = cmd.CombinedOutput() })
		if err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	w := newWorkshop(t)
	for i := range 20 {
		allow := i%2 == 1
		w.send(&wire.ToRunner{Body: &wire.ToRunner_Exec{Exec: &wire.RunnerExec{
			Fence: uint64(i+1) << 20, AllowSetuid: allow, Argv: [][]byte{[]byte("/bin/grep"), []byte("NoNewPrivs"), []byte("/proc/self/status")},
		}}})
		if r := w.result(); strings.HasSuffix(string(r.StdoutTail), "0\n") != allow || r.Exit != 0 {
			t.Fatalf("attempt %d, allowed %v: %v", i, allow, r)
		}
	}
}

func TestTheProgramThatLackedItsRightsIsFound(t *testing.T) {
	dir := t.TempDir()
	for name, mode := range map[string]os.FileMode{"sudo": 0o755 | os.ModeSetuid, "ping": 0o755, "tool": 0o755 | os.ModeSetuid} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ argv, stderr, want string }{
		{"tool -x", "", "tool"},
		{"sh -c true;sudo id", "", "sudo"},
		{"script", `sudo: The "no new privileges" flag is set`, "sudo"},
		{"ping host", "", ""},
		{"script", "pseudo-sudo failed", ""},
	} {
		got := privilegedProgram(strings.Fields(c.argv), []string{"PATH=" + dir}, "", c.stderr)
		if strings.TrimPrefix(got, dir+"/") != c.want {
			t.Errorf("%q, %q: got %q, want %q", c.argv, c.stderr, got, c.want)
		}
	}
}
