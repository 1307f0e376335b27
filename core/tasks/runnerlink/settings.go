package runnerlink

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"hb/core/linux"
	"hb/core/linux/systemd"
)

// Settings returns a digest of what tasks would inherit from this process: resource limits,
// umask, priorities, privileges and slice. A runner process outlives a restart of its node, so a
// node replaces one that was started with another digest.
func Settings() string {
	// What cannot be read counts as empty, which at worst replaces a runner.
	digest := sha256.New()
	limits, _ := os.ReadFile("/proc/self/limits")
	files, _ := exec.Command("/bin/sh", "-c", "ulimit -n").Output() // Go restores it only for children
	nice, _ := unix.Getpriority(unix.PRIO_PROCESS, 0)
	policy, _, _ := unix.RawSyscall(unix.SYS_SCHED_GETSCHEDULER, 0, 0, 0)
	const whoProcess = 1
	ioPriority, _, _ := unix.RawSyscall(unix.SYS_IOPRIO_GET, whoProcess, 0, 0)
	mounts, _ := os.Readlink("/proc/self/ns/mnt")
	initMounts, _ := os.Readlink("/proc/1/ns/mnt")
	_, _ = fmt.Fprintln(digest, string(limits), files, nice, policy, ioPriority, linux.OOMScore(os.Getpid()), mounts == initMounts, systemd.OwnScope(nil))

	inherited := []string{"Umask", "Uid", "Gid", "Groups", "CapBnd", "CapAmb", "NoNewPrivs", "Seccomp", "Seccomp_filters", "Cpus_allowed_list"}
	status, _ := os.ReadFile("/proc/self/status")
	for line := range strings.Lines(string(status)) {
		if name, _, _ := strings.Cut(line, ":"); slices.Contains(inherited, name) {
			digest.Write([]byte(line))
		}
	}
	return hex.EncodeToString(digest.Sum(nil)[:8])
}
