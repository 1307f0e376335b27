// Package systemd gives the runner process a scope beside the service of its node, and finds the
// limits and filters of that service which therefore do not reach tasks.
package systemd

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"os/exec"
	"strconv"
	"strings"

	"hb/core/linux/cgroupfs"
)

// A Scope is a transient unit for a runner process that a service of systemd starts.
// Without one the process would live in the service's own cgroup, and systemd removes
// the empty cgroups below that whenever the service ends.
type Scope struct {
	service string // whose daemon starts the process, like hb.service
	slice   string // that the service is in
	user    bool   // its manager is a user's
}

// OwnScope returns nil unless this process is the main process of a service, and
// systemd-run can make a scope for a child of it with these arguments.
func OwnScope(args []string) *Scope {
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
func Apart() bool { return OwnScope(nil) != nil }

// scopeFor reads a service and its slice from the path of a cgroup, nil if there is
// no service in it.
func scopeFor(path string) *Scope {
	s := &Scope{slice: "-.slice"}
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

// Wrap returns the command that starts a program in the scope, as the same process.
// The service is ordered after the scope, so at shutdown the daemon ends first, and
// its tasks in order with it.
func (s *Scope) Wrap(program string, args []string) (string, []string) {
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

// Delegated returns the cgroup whose controllers the scope can get: the top of the hierarchy, or
// the service of a user's manager. The argument is the cgroup of this process.
func (s *Scope) Delegated(own string) string {
	path, err := cgroupfs.OwnPath()
	if err != nil {
		return own
	}
	top := strings.TrimSuffix(own, path)
	if before, after, is := strings.Cut(path, "/user@"); s.user && is {
		name, _, _ := strings.Cut(after, "/")
		return top + before + "/user@" + name
	}
	return top
}
