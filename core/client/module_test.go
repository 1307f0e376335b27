package client_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/core/client/clienttest"
)

// buildElsewhere builds scripts/cmd/library in a new module, which gets hb from a git URL as
// hb-library(7) describes. Git maps the URL to a local repository.
func buildElsewhere(t *testing.T) string {
	t.Helper()
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("SKIPPED: no git here, so the library in another module is NOT tested in this run")
	}
	dir := t.TempDir()
	repo, program := filepath.Join(dir, "git", "hb"), filepath.Join(dir, "program")
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	if err = errors.Join(err, os.CopyFS(filepath.Join(repo, "core"), os.DirFS("..")), os.CopyFS(program, os.DirFS("../../scripts/cmd/library"))); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-ec", `
		cp ../../go.mod ../../go.sum "$1"
		cd "$1"
		git init -q && git add . && git -c user.name=t -c user.email=t@git.invalid commit -qm hb && git tag v0.3.0
		cd "$2"
		go mod init program
		go mod edit -require hb@v0.0.0 -replace hb=git.invalid/hb.git@v0.3.0
		go build -mod=mod -modcacherw -buildvcs=false -trimpath`, "sh", repo, program)
	cmd.Env = append(os.Environ(),
		"GIT_ALLOW_PROTOCOL=https:file", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_COUNT=1",
		"GIT_CONFIG_KEY_0=url.file://"+filepath.Dir(repo)+"/.insteadOf", "GIT_CONFIG_VALUE_0=https://git.invalid/",
		"GONOPROXY=git.invalid", "GOSUMDB=off", "GOMODCACHE="+filepath.Join(dir, "modules"),
		"GOPROXY=file://"+strings.TrimSpace(string(cache))+"/cache/download")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return filepath.Join(program, "program")
}

func TestAProgramOfAnotherModuleStopsBeforeTheNextHolderStarts(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: the library in another module is NOT tested in this run")
	}
	t.Parallel()
	cmd := exec.Command(buildElsewhere(t))
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	a := clienttest.Start(t)
	b := a.Join(t)
	a.Join(t)
	if err := a.Client.Wait(ctx, []string{"voters=3"}); err != nil {
		t.Fatal(err)
	}
	out, err := os.Create(filepath.Join(t.TempDir(), "out"))
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{"HB_SOCKET=" + a.Socket}, out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }() // it may have ended
	printed := func() string {
		text, err := os.ReadFile(out.Name())
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	await := func(text string) {
		t.Helper()
		for !strings.Contains(printed(), text) {
			select {
			case <-ctx.Done():
				t.Fatalf("the program does not print %q:\n%s", text, printed())
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	await("counted 1000000\n")
	if err := b.Client.Set(ctx, "greeting", []byte("hello")); err != nil {
		t.Fatal(err)
	}
	await("saw hello\nled: <nil>\nholding\n")
	if err := a.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	err = b.Client.WithLock(ctx, "work", func(context.Context, uint64) error {
		if text := printed(); !strings.Contains(text, "stopped: the lock was lost\n") {
			t.Errorf("a second holder starts while the first has printed only:\n%s", text)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
