package runnerd

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux/proc/program"
	"hb/core/tasks/runnerlink"
)

// A FUSE mount without allow_other admits only processes whose real, effective and saved IDs are
// all its owner's. A thread of the runner must not take those: the user could then signal it. So
// the command of a user with such a mount is looked up by a child process.

// lookupWord follows runnerlink.Word in the arguments of that process.
const lookupWord = "lookup"

// privateMounts knows which users have FUSE mounts that only they can enter. The zero value is
// ready for use.
type privateMounts struct {
	mu     sync.Mutex
	table  *os.File // reports when the mounts have changed
	owners []uint32
}

// ownedBy reports whether a user has such a mount.
func (m *privateMounts) ownedBy(uid uint32) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.changed() {
		text, _ := os.ReadFile("/proc/self/mounts") // without it, lookups are as for any user
		m.owners = privateOwners(string(text))
	}
	return slices.Contains(m.owners, uid)
}

// changed reports whether the mounts may have changed since its last call.
func (m *privateMounts) changed() bool {
	if m.table == nil {
		// With os.Open, the runtime's poller would consume the events.
		fd, err := unix.Open("/proc/self/mounts", unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err == nil {
			m.table = os.NewFile(uintptr(fd), "mounts")
		}
		return true
	}
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(m.table.Fd()), Events: unix.POLLPRI}}, 0)
	return n > 0 || err != nil
}

// privateOwners returns the owners of the FUSE mounts without allow_other in a table of mounts.
func privateOwners(table string) (owners []uint32) {
	for line := range strings.Lines(table) {
		fields := strings.Fields(line)
		if len(fields) < 4 || !strings.HasPrefix(fields[2], "fuse") {
			continue
		}
		options := strings.Split(fields[3], ",")
		for _, option := range options {
			number, isOwner := strings.CutPrefix(option, "user_id=")
			uid, err := strconv.ParseUint(number, 10, 32)
			if isOwner && err == nil && !slices.Contains(options, "allow_other") {
				owners = append(owners, uint32(uid))
			}
		}
	}
	return owners
}

// A lookupRequest has the user, and what command.locate needs. Texts are bytes, since JSON would
// change those that are not UTF-8.
type lookupRequest struct {
	UID, GID               int
	Groups                 []int
	Argv, Env              [][]byte
	Dir                    []byte
	ScriptName, ScriptSent []byte
	ScriptIndex            int // 0 without a script
}

// A lookupAnswer is the result of command.locate.
type lookupAnswer struct {
	Name, Path, File []byte // of the program
	Text             bool
	Code             core.Code // of the fault; 0 without one
	Message          []byte
}

// locateInChild is command.locate in a process of the attempt's user.
func (a *attempt) locateInChild(c *command) *core.Fault {
	user := a.exec.User
	request := lookupRequest{UID: int(user.Uid), GID: int(user.Gid), Argv: byteSlices(c.argv), Env: byteSlices(c.env), Dir: []byte(c.dir)}
	for _, group := range user.Groups {
		request.Groups = append(request.Groups, int(group))
	}
	if s := c.script; s != nil {
		request.ScriptName, request.ScriptSent, request.ScriptIndex = []byte(s.name), []byte(s.sent), s.index
	}
	answer, err := a.askChild(request)
	if err != nil {
		return startFault("cannot look up the command as the task's user: %v", err)
	}
	c.program = program.Program{Name: string(answer.Name), Path: string(answer.Path), File: string(answer.File), Text: answer.Text}
	if answer.Code != 0 {
		return core.Faultf(answer.Code, "%s", answer.Message)
	}
	return nil
}

func (a *attempt) askChild(request lookupRequest) (answer lookupAnswer, err error) {
	in, err := json.Marshal(request)
	if err != nil {
		return answer, err
	}
	var out bytes.Buffer
	child := &exec.Cmd{Path: runnerlink.Self, Args: []string{"hb", runnerlink.Word, lookupWord}, Env: []string{}, Dir: "/", Stdin: bytes.NewReader(in), Stdout: &out}
	a.clean.do(func() { err = child.Start() }) // a child of the first thread would count as an orphan
	if err != nil {
		return answer, err
	}
	if err := child.Wait(); err != nil {
		return answer, err
	}
	err = json.Unmarshal(out.Bytes(), &answer)
	return answer, err
}

func byteSlices(words []string) (list [][]byte) {
	for _, word := range words {
		list = append(list, []byte(word))
	}
	return list
}

// lookupMain runs the child process of locateInChild. It takes the user's IDs itself and executes
// nothing afterwards, so the user cannot trace it.
func lookupMain() int {
	var request lookupRequest
	if json.NewDecoder(os.Stdin).Decode(&request) != nil || request.ScriptIndex < 0 || request.ScriptIndex >= len(request.Argv) {
		return int(core.CodeUsage)
	}
	if syscall.Setgroups(request.Groups) != nil || syscall.Setgid(request.GID) != nil || syscall.Setuid(request.UID) != nil {
		return int(core.CodeDenied)
	}
	c := &command{argv: texts(request.Argv), env: texts(request.Env), dir: string(request.Dir)}
	if request.ScriptIndex > 0 {
		c.script = &script{name: string(request.ScriptName), sent: string(request.ScriptSent), index: request.ScriptIndex}
	}
	fault := c.locate()
	p := c.program
	answer := lookupAnswer{Name: []byte(p.Name), Path: []byte(p.Path), File: []byte(p.File), Text: p.Text}
	if fault != nil {
		answer.Code, answer.Message = fault.Code, []byte(fault.Message)
	}
	if json.NewEncoder(os.Stdout).Encode(answer) != nil {
		return int(core.CodeIO)
	}
	return 0
}
