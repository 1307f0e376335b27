package runnerd

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"hb/core/linux/cgroupfs"
)

// scope is a transient unit for a runner process that a service of systemd starts.
// Without one the process would live in the service's own cgroup, and systemd removes
// the empty cgroups below that whenever the service ends.
type scope struct {
	service string // whose daemon starts the process, like hb.service
	slice   string // that the service is in
	user    bool   // its manager is a user's
}

// ownScope returns nil unless this process is the main process of a service, and
// systemd-run can make a scope for a child of it.
func ownScope(args []string) *scope {
	if !isMain() {
		return nil
	}
	if strings.Contains(strings.Join(args, ""), "$") { // some versions of systemd-run expand variables
		return nil
	}
	if _, err := exec.LookPath("systemd-run"); err != nil {
		return nil
	}
	path, err := cgroupfs.OwnPath()
	if err != nil {
		return nil
	}
	s := scopeFor(path)
	if s != nil && !s.user && os.Geteuid() != 0 {
		return nil // the system's manager makes units for root alone
	}
	return s
}

// isMain reports whether this is the main process of a service. systemd says so since
// version 248; before that, its own children alone can be.
func isMain() bool {
	if pid, told := os.LookupEnv("SYSTEMD_EXEC_PID"); told {
		return pid == strconv.Itoa(os.Getpid())
	}
	return os.Getppid() == 1 && os.Getenv("INVOCATION_ID") != ""
}

// Apart reports whether tasks get a scope beside the service of this process: what
// limits the service does not limit them.
func Apart() bool { return ownScope(nil) != nil }

// scopeFor reads a service and its slice from the path of a cgroup, nil if there is
// no service in it.
func scopeFor(path string) *scope {
	s := &scope{slice: "-.slice"}
	for name := range strings.SplitSeq(path, "/") {
		switch {
		case strings.HasSuffix(name, ".slice"):
			s.slice, s.service = name, ""
		case strings.HasPrefix(name, "user@") && strings.HasSuffix(name, ".service"):
			s.user, s.slice = true, "-.slice"
		case strings.HasSuffix(name, ".service"):
			s.service = name
		}
	}
	if s.service == "" {
		return nil
	}
	return s
}

// wrap returns the command that starts a program in the scope, as the same process.
// The service is ordered after the scope, so at shutdown the daemon ends first, and
// its tasks in order with it.
func (s *scope) wrap(program string, args []string) (string, []string) {
	var random [4]byte
	rand.Read(random[:])
	words := []string{
		"systemd-run", "--scope", "--quiet", "--collect", "--no-ask-password",
		"--unit=hb-tasks-" + hex.EncodeToString(random[:]), "--slice=" + s.slice, "--description=Tasks of " + s.service,
		"--property=Delegate=yes", "--property=TasksMax=infinity", "--property=Before=" + s.service,
	}
	if s.user {
		words = append(words, "--user")
	}
	return "systemd-run", append(append(words, "--", program), args...)
}

// executable returns a path of this program's own file. Its usual name shows in lists of
// processes, but may be another version's by now.
func executable() string {
	own := "/proc/" + strconv.Itoa(os.Getpid()) + "/exe"
	path, err := os.Executable()
	if err != nil {
		return own
	}
	a, errA := os.Stat(path)
	b, errB := os.Stat(own)
	if errA != nil || errB != nil || !os.SameFile(a, b) {
		return own
	}
	return path
}
