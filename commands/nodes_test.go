package commands

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"golang.org/x/sys/unix"

	"hb/commands/apptest"
	"hb/netutil/nettest"
)

// TestRealScripts runs the command line against real nodes, each a process of
// its own with a disk and sockets of its own.
func TestRealScripts(t *testing.T) {
	all := &stages{t: t, of: map[*testscript.TestScript]*stage{}}
	testscript.Run(t, testscript.Params{
		Dir:                 "../testdata/commands/real",
		Setup:               quietEnvironment,
		RequireExplicitExec: true,
		Condition: func(name string) (bool, error) {
			if name == "users" {
				return canBeSeveralUsers(), nil
			}
			if name == "xattrs" {
				return unix.Setxattr(t.TempDir(), "user.probe", nil, 0) == nil, nil
			}
			if name != "machines" {
				return false, fmt.Errorf("there is no condition %s", name)
			}
			return exec.Command("unshare", "-rmpf", "--mount-proc", "true").Run() == nil, nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits":    exits,
			"examples": examples,
			"nodes":    all.nodes,
			"start":    all.start,
			"crash":    all.crash,
			"shut":     all.shut,
			"restart":  all.restart,
			"use":      all.use,
			"lines":    lines,
			"manager":  all.manager,
			"told":     all.told,
			"hangup":   all.hangup,
			"said":     all.said,
			"runner":   all.runner,
		},
	})
}

// stages has the nodes of each script that runs.
type stages struct {
	t     *testing.T
	mutex sync.Mutex
	of    map[*testscript.TestScript]*stage
}

// stage is the nodes of one script, by name.
type stage struct {
	addrs map[string]string
	procs map[string]*exec.Cmd
	logs  map[string]*bytes.Buffer
	// messages are what a service manager was told, if there is one.
	messages chan string
	last     string // that was waited for
}

func (s *stages) get(ts *testscript.TestScript) *stage {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	st := s.of[ts]
	if st == nil {
		st = &stage{addrs: map[string]string{}, procs: map[string]*exec.Cmd{}, logs: map[string]*bytes.Buffer{}}
		s.of[ts] = st
		ts.Defer(func() {
			for name, p := range st.procs {
				p.Process.Kill()
				p.Wait()
				ts.Logf("node %s said:\n%s", name, st.logs[name])
			}
		})
	}
	return st
}

// nodes N starts nodes a, b, c… of one cluster, and asks a.
func (s *stages) nodes(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 || len(args[0]) != 1 {
		ts.Fatalf("usage: nodes N")
	}
	for i := range int(args[0][0] - '0') {
		name := string(rune('a' + i))
		var flags []string
		if i > 0 {
			flags = []string{"--seed", s.get(ts).addrs["a"]}
		}
		s.start(ts, false, append([]string{name}, flags...))
	}
	s.use(ts, false, []string{"a"})
}

// start NAME [FLAGS...] starts a --dev node on its own data directory, at the same
// address every time, and waits until it is usable; start NAME with FILE, one with
// credentials, by that hb.toml.
func (s *stages) start(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 {
		ts.Fatalf("usage: start NAME [FLAGS...]")
	}
	st, name := s.get(ts), args[0]
	if st.addrs[name] == "" {
		st.addrs[name] = nettest.ReserveAddress(s.t)
	}
	node := append([]string{"node", "--dev", "--name", name, "--data", ts.MkAbs(name), "--bind", st.addrs[name]}, args[1:]...)
	if len(args) == 3 && args[1] == "with" {
		node = []string{"node", "--config", ts.MkAbs(args[2])}
	}
	p := exec.Command(apptest.Program(), node...)
	p.Args[0] = "hb"
	p.Env = []string{"PATH=" + ts.Getenv("PATH"), "HOME=" + ts.Getenv("HOME"), "TMPDIR=" + ts.Getenv("TMPDIR")}
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC"} {
		if value := ts.Getenv(name); value != "" {
			p.Env = append(p.Env, name+"="+value)
		}
	}
	log := &bytes.Buffer{}
	p.Stderr = log
	out, err := p.StdoutPipe()
	ts.Check(err)
	ts.Check(p.Start())
	st.procs[name], st.logs[name] = p, log
	line, err := bufio.NewReader(out).ReadString('\n')
	socket, is := strings.CutPrefix(strings.TrimSpace(line), "export HB_SOCKET=")
	if err != nil || !is {
		p.Wait()
		delete(st.procs, name)
		ts.Fatalf("node %s said %q, %v:\n%s", name, line, err, log)
	}
	ts.Setenv(strings.ToUpper(name), socket)
	ts.Setenv("ADDR_"+strings.ToUpper(name), st.addrs[name])
}

// crash NAME... ends nodes as a power cut would.
func (s *stages) crash(ts *testscript.TestScript, neg bool, args []string) {
	for _, name := range args {
		p := s.take(ts, name)
		ts.Check(p.Process.Kill())
		p.Wait()
	}
}

// shut NAME... ends nodes in order; each must exit 0. (A stop is testscript's own,
// and ends the script.)
func (s *stages) shut(ts *testscript.TestScript, neg bool, args []string) {
	s.end(ts, syscall.SIGTERM, args)
}

// restart NAME... ends nodes in order, and starts them again: their tasks go on.
func (s *stages) restart(ts *testscript.TestScript, neg bool, args []string) {
	s.end(ts, syscall.SIGUSR1, args)
	for _, name := range args {
		s.start(ts, false, []string{name})
	}
}

func (s *stages) end(ts *testscript.TestScript, sig syscall.Signal, names []string) {
	for _, name := range names {
		p := s.take(ts, name)
		ts.Check(p.Process.Signal(sig))
		if err := p.Wait(); err != nil {
			ts.Fatalf("node %s: %v:\n%s", name, err, s.get(ts).logs[name])
		}
	}
}

func (s *stages) take(ts *testscript.TestScript, name string) *exec.Cmd {
	st := s.get(ts)
	p := st.procs[name]
	if p == nil {
		ts.Fatalf("there is no node %q", name)
	}
	delete(st.procs, name)
	return p
}

// use NAME asks another node from now on; `use !NAME` asks the first that is
// not that one.
func (s *stages) use(ts *testscript.TestScript, neg bool, args []string) {
	name := args[0]
	if not, is := strings.CutPrefix(name, "!"); is {
		if name = "a"; not == "a" {
			name = "b"
		}
	}
	ts.Setenv("HB_SOCKET", ts.Getenv(strings.ToUpper(name)))
}

// lines N counts the lines of the last output, which must all be different.
func lines(ts *testscript.TestScript, neg bool, args []string) {
	seen := map[string]bool{}
	text := ts.ReadFile("stdout")
	for line := range strings.Lines(text) {
		seen[line] = true
	}
	if got := fmt.Sprint(len(seen)); got != args[0] || len(seen) != strings.Count(text, "\n") {
		ts.Fatalf("%s different lines of %d, want %s", got, strings.Count(text, "\n"), args[0])
	}
}

// canBeSeveralUsers answers [users] in a script: whether it can make a machine of namespaces, and
// be several users there.
func canBeSeveralUsers() bool {
	probe := exec.Command("unshare", "--mount", "--net", "--pid", "--fork", "--mount-proc",
		"sh", "-c", "ip link set lo up && setpriv --reuid 2101 curl --version")
	return os.Geteuid() == 0 && probe.Run() == nil
}

// manager is a service manager's socket for the nodes that are started from now
// on, with a watchdog of two seconds.
func (s *stages) manager(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 0 {
		ts.Fatalf("usage: manager")
	}
	dir, err := os.MkdirTemp("", "hb")
	ts.Check(err)
	path := filepath.Join(dir, "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	ts.Check(err)
	messages := make(chan string, 10_000)
	s.get(ts).messages = messages
	go func() {
		b := make([]byte, 4096)
		for {
			n, err := conn.Read(b)
			if err != nil {
				return
			}
			messages <- string(b[:n])
		}
	}()
	ts.Defer(func() { conn.Close(); os.RemoveAll(dir) })
	ts.Setenv("NOTIFY_SOCKET", path)
	ts.Setenv("WATCHDOG_USEC", "2000000")
}

// told REGEXP waits until the manager is told something of that form, and passes
// over what it is told before. What was waited for last counts once more: a slow
// node may say two things in one message.
func (s *stages) told(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: told REGEXP")
	}
	st, want, late, before := s.get(ts), regexp.MustCompile(args[0]), time.After(30*time.Second), []string{}
	if want.MatchString(st.last) {
		st.last = ""
		return
	}
	for {
		select {
		case message := <-st.messages:
			if want.MatchString(message) {
				st.last = message
				return
			}
			before = append(before, message)
		case <-late:
			ts.Fatalf("the manager was never told %s, but: %q", want, before)
		}
	}
}

// hangup NAME sends SIGHUP to a node.
func (s *stages) hangup(ts *testscript.TestScript, neg bool, args []string) {
	p := s.get(ts).procs[args[0]]
	if neg || p == nil {
		ts.Fatalf("there is no node %q", args[0])
	}
	ts.Check(p.Process.Signal(syscall.SIGHUP))
}

// said NAME REGEXP looks at what a node that has ended has logged.
func (s *stages) said(ts *testscript.TestScript, neg bool, args []string) {
	st := s.get(ts)
	if neg || len(args) != 2 || st.procs[args[0]] != nil {
		ts.Fatalf("usage: said NAME REGEXP, of a node that has ended")
	}
	if log := st.logs[args[0]].String(); !regexp.MustCompile("(?m)" + args[1]).MatchString(log) {
		ts.Fatalf("%s never said %s, but:\n%s", args[0], args[1], log)
	}
}

// runner NAME WORD looks for a word in the environment of a node's runner
// process, in which ! runner NAME WORD must not find it.
func (s *stages) runner(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) != 2 {
		ts.Fatalf("usage: [!] runner NAME WORD")
	}
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	ts.Check(err)
	for _, file := range files {
		line, _ := os.ReadFile(file)
		if words := string(line); !strings.HasPrefix(words, "hb\x00runner\x00") || !strings.Contains(words, "\x00"+ts.MkAbs(args[0])+"\x00") {
			continue
		}
		env, err := os.ReadFile(filepath.Join(filepath.Dir(file), "environ"))
		ts.Check(err)
		if strings.Contains(string(env), args[1]) == neg {
			ts.Fatalf("the environment of the runner process: %q", env)
		}
		return
	}
	ts.Fatalf("%s has no runner process", args[0])
}

func TestANodeGoesOnWhenNobodyReadsItsLog(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	read.Close()
	cmd := exec.Command(binary, "node", "--dev", "--data", t.TempDir())
	cmd.Args[0], cmd.Stderr = "hb", write
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Process.Kill() })
	write.Close()
	if line, err := bufio.NewReader(out).ReadString('\n'); !strings.HasPrefix(line, "export HB_SOCKET=") {
		t.Fatalf("it says %q, %v", line, err)
	}
	cmd.Process.Signal(syscall.SIGTERM) // before it ends, it writes what it has to say
	if err := cmd.Wait(); err != nil {
		t.Errorf("it ended by itself: %v", err)
	}
}
