package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"hb/netutil/nettest"
)

// mountResults runs mount for the directory of a member's copies, in the mount namespace of its node.
func mountResults(n *node, options ...string) error {
	argv := slices.Concat([]string{"-m", "-t", strconv.Itoa(n.Cmd.Process.Pid), "mount"}, options, []string{n.Data() + "/results"})
	return exec.Command("nsenter", argv...).Run()
}

// giveResultsADisk puts a member's copies of results on a file system of their own.
func giveResultsADisk(t *testing.T, n *node) {
	t.Helper()
	if err := errors.Join(os.Mkdir(n.Data()+"/results", 0o700), mountResults(n, "-t", "tmpfs", "hb-results")); err != nil {
		t.Skipf("SKIPPED: no tmpfs here, so a full disk is NOT tested in this run: %v", err)
	}
}

// setResultsDiskFull takes all free inodes of that file system away, or gives them back.
func setResultsDiskFull(t *testing.T, n *node, full bool) {
	t.Helper()
	dir := fmt.Sprintf("/proc/%d/root%s/results", n.Cmd.Process.Pid, n.Data())
	nettest.Eventually(t, "the disk changes its size", func() bool { // it fails if a copy arrives meanwhile
		var st syscall.Statfs_t
		err := syscall.Statfs(dir, &st)
		inodes := uint64(1 << 20)
		if full {
			inodes = st.Files - st.Ffree
		}
		return err == nil && mountResults(n, "-o", fmt.Sprint("remount,nr_inodes=", inodes)) == nil
	})
}

func TestNoWorkerGoesQuietlyWithAnOnlyCopy(t *testing.T) {
	t.Parallel()
	f := newFleet(t)
	giveResultsADisk(t, f.member)
	socket := f.dir + "/w.sock"
	worker := f.launch("w", "hb", "node", "--ephemeral", "--name", "w", "--seed", "10.77.0.1", "--socket", socket)
	f.check("hb run --pool spot -- echo ready", "ready")
	f.check(`hb schedule add sales @yearly --pool spot --fetch sales.csv -- sh -c 'echo 1,2,3 >sales.csv'
		hb schedule list --toml | tee s.toml; test -z "$(hb schedule apply s.toml -o plain)"`, `fetch = ["sales.csv"]`)
	refusedRun := func() string {
		setResultsDiskFull(t, f.member, true)
		id := strings.TrimSpace(f.must(f.member, "schedule", "run", "sales"))
		f.must(f.member, "task", "wait", id, "--timeout", "2m")
		return id
	}

	saved := refusedRun()
	f.check("! hb drain w", "the results of "+saved)
	f.check("! hb leave --yes --socket "+socket, "the results of "+saved)
	f.check("hb drain w --force", "the results of "+saved)
	setResultsDiskFull(t, f.member, false)
	f.check("hb drain w && hb resume w && hb task show "+saved, "copied to 1 member")

	lost := refusedRun()
	f.kill(worker)
	f.check("hb forget --yes --force w", "the results of "+lost+" are lost")
	f.check("hb status || true", "the results of "+lost+" are lost")
	f.check("hb task show "+lost, "lost: no machine")
	f.check("hb fetch "+saved+" && cat sales.csv", "1,2,3")
}
