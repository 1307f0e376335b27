package commands

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/client"
)

// This file is --via: a command asks the node of another machine through ssh(1), with
// the rights that the user has there. ssh runs hb relay over there, and one stream
// carries all connections to that node's socket.

// ofThisMachine are the commands that have nothing to ask a node elsewhere; those that
// look at the machine beside its node are true.
var ofThisMachine = map[string]bool{
	"node": false, "init": false, "join": false, "recover": false, "config": false, "demo": false,
	"simulate": false, "completion": false, "help": false, "version": false, "relay": false,
	"doctor": true, "report": true,
}

// via is the machine whose node is asked, as ssh knows it; empty: this one. Who names a
// socket in the command itself means one of this machine, unless --via stands there, too.
func (c *call) via() (string, error) {
	host, named := c.String("via"), c.IsSet("via")
	if !named {
		host = os.Getenv("HB_VIA")
	}
	if host == "" && !named {
		return "", nil
	}
	command := strings.Fields(c.name())[1]
	looks, here := ofThisMachine[command]
	switch {
	case here && (named || looks):
		return "", usage("hb %s works only for the machine on which you type it, not through --via", command).
			WithHint("ssh %s hb %s", host, command)
	case here || !named && c.IsSet("socket"):
		return "", nil
	case host == "" || host[0] == '-' || strings.ContainsFunc(host, func(r rune) bool { return r <= ' ' || r == 0x7f }):
		return "", usage("--via %q: must be [USER@]HOST, as for ssh", host)
	}
	return host, nil
}

// needsName returns an error if a command would change the node behind the socket, which
// with --via is another machine's, without naming it: HB_VIA may name one that the user
// has forgotten.
func (c *call) needsName() error {
	host, err := c.via()
	if host == "" || err != nil || len(c.words) > 0 {
		return err
	}
	return usage("%s changes one member: with --via, name that member", c.name()).WithHint("hb members lists them")
}

// takeName is needsName for commands that change no other node than the one that is asked:
// with --via their first argument must be its name, and is taken away.
func (c *call) takeName(ctx context.Context, cl *client.Client) error {
	if host, err := c.via(); host == "" || err != nil {
		return err
	}
	if err := c.needsName(); err != nil {
		return err
	}
	status, err := cl.Status(ctx)
	if err != nil {
		return err
	}
	if name := c.words[0]; name != status.Name && name != status.ID {
		return usage("the node at the other end is %s, not %s", status.Name, name).WithHint("%s %s ...", c.name(), status.Name)
	}
	c.words = c.words[1:]
	return nil
}

// tunnel is the way to the node of another machine: one ssh, made when it is needed.
type tunnel struct {
	host, socket string        // socket: there; empty: where hb finds it
	limit        time.Duration // for ssh to connect, and then for hb relay to greet
	mu           sync.Mutex
	session      *yamux.Session
	refusal      error // of begin, for the next dial to tell
}

// begin connects before the node is asked: ssh may ask the user for a password first, and
// that is not to count as the time in which the node has to answer.
func (t *tunnel) begin() {
	conn, err := t.dial()
	if err != nil {
		t.refusal = err
		return
	}
	conn.Close()
}

// dial connects to the node's socket over there.
func (t *tunnel) dial() (net.Conn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.refusal; err != nil {
		t.refusal = nil
		return nil, err
	}
	if t.session == nil || t.session.IsClosed() {
		session, err := t.open()
		if err != nil {
			return nil, err
		}
		t.session = session
	}
	return t.session.Open()
}

// relayGreeting is the line after which the stream is hb relay's: a shell's start-up files
// may print something before.
const relayGreeting = "hb relay 1"

// staleAfter is how long a connection that others made may be silent before a new one is
// made: the old one is dead if this machine has changed its network since.
const staleAfter = 5 * time.Second

// open starts ssh, and hb relay at its other end.
func (t *tunnel) open() (*yamux.Session, error) {
	program, err := exec.LookPath("ssh")
	if err != nil {
		return nil, core.Faultf(core.CodeNotFound, "--via needs ssh: %v", err)
	}
	options := append(likeScp(), "-o", fmt.Sprintf("ConnectTimeout=%d", max(1, int(t.limit.Seconds()))))
	shared, old, err := t.share(program, options)
	if err != nil {
		return nil, err
	}
	if old {
		session, err := t.relay(program, append(likeScp(), shared...), min(staleAfter, t.limit))
		if !errors.Is(err, errSilent) {
			return session, err
		}
		// Who uses the old connection can go on, but nobody else begins to.
		exec.Command(program, append(slices.Clone(shared), "-O", "stop", "--", t.host)...).Run()
		if shared, _, err = t.share(program, options); err != nil {
			return nil, err
		}
	}
	session, err := t.relay(program, append(options, shared...), t.limit)
	if errors.Is(err, errSilent) {
		err = core.Faultf(core.CodeTimeout, "%s: ssh has connected, but hb relay did not answer there within %v", t.host, t.limit)
	}
	return session, err
}

// likeScp returns the options that switch off what ssh_config means for logins, as
// scp does. ssh also finds a dead link itself: unlike a ping in the tunnel, it takes
// any packet for an answer, so a slow upload is not mistaken for one.
func likeScp() []string {
	return []string{
		"-x", "-o", "RemoteCommand=none", "-o", "RequestTTY=no", "-o", "ClearAllForwardings=yes", "-o", "PermitLocalCommand=no",
		"-o", "ForwardAgent=no", "-o", "ServerAliveInterval=15",
	}
}

// errSilent is of a connection through which hb relay does not greet in time.
var errSilent = errors.New("no greeting")

// relay starts hb relay at the other end, and waits so long for its greeting.
func (t *tunnel) relay(program string, options []string, limit time.Duration) (*yamux.Session, error) {
	command := []string{"hb", "relay"}
	if t.socket != "" {
		command = []string{"hb", "--socket", t.socket, "relay"}
	}
	args := append(slices.Clone(options), "-T", "-o", "BatchMode=yes", "--", t.host, commandLine(command))
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	said := &lastWords{}
	ssh := exec.Command(program, args...)
	ssh.Stdin, ssh.Stdout, ssh.Stderr = theirs, theirs, said
	ssh.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // ^C is for hb, which has more to say to the node
	ssh.WaitDelay = time.Second                          // for what else may keep its standard error open
	err = ssh.Start()
	theirs.Close()
	if err != nil {
		ours.Close()
		return nil, core.Faultf(core.CodeNoNode, "ssh: %v", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- ssh.Wait() }()
	ours.SetReadDeadline(time.Now().Add(limit))
	stream, err := greeting(ours)
	if err != nil {
		ours.Close()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			ssh.Process.Kill()
			return nil, errSilent
		}
		return nil, t.refused(<-ended, said.String())
	}
	ours.SetReadDeadline(time.Time{})
	session, err := yamux.Client(stream, relayOptions())
	if err != nil {
		return nil, core.Faultf(core.CodeInternal, "%v", err)
	}
	return session, nil
}

// share gives ssh's options for one connection that all commands of some minutes use, and
// makes it if there is no old one: then ssh may still ask for a password.
func (t *tunnel) share(program string, options []string) (shared []string, old bool, err error) {
	dir := os.Getenv("XDG_RUNTIME_DIR")
	if dir == "" {
		dir = filepath.Join(os.TempDir(), fmt.Sprintf("hb-%d", os.Getuid()))
	}
	path := filepath.Join(dir, fmt.Sprintf("hb-via-%x", sha256.Sum256([]byte(t.host)))[:23])
	// Others must not get at the connection, and ssh needs some bytes more for a moment.
	if len(path) > 80 || strings.ContainsAny(path, "% \"") || !ownDirectory(dir) {
		return nil, false, nil
	}
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDWR|syscall.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, false, nil // it works without, too
	}
	defer lock.Close()
	if err := unix.Flock(int(lock.Fd()), unix.LOCK_EX); err != nil {
		return nil, false, nil
	}
	shared = []string{"-o", "ControlPath=" + path}
	if there, err := net.Dial("unix", path); err == nil {
		there.Close()
		return shared, true, nil
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) { // left by an ssh that was killed
		return nil, false, nil
	}
	words, err := os.CreateTemp(dir, "hb-via-")
	if err != nil {
		return nil, false, nil
	}
	defer os.Remove(words.Name())
	defer words.Close()
	options = append(slices.Clone(options), shared...)
	master := exec.Command(program, append(options, "-o", "ControlMaster=yes", "-o", "ControlPersist=10m", "-fN", "--", t.host)...)
	master.Stderr = words // a file, not a pipe: whoever goes on in the background keeps nobody waiting
	if err := master.Run(); err != nil {
		text, _ := os.ReadFile(words.Name())
		return nil, false, t.refused(err, string(text))
	}
	return shared, false, nil
}

// ownDirectory reports whether a directory, made if need be, is only this user's.
func ownDirectory(dir string) bool {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return false
	}
	info, err := os.Lstat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return false
	}
	stat, is := info.Sys().(*syscall.Stat_t)
	return is && int(stat.Uid) == os.Getuid()
}

// refused says why ssh, or hb at its other end, ended before there was a connection.
func (t *tunnel) refused(err error, said string) error {
	said = strings.TrimSpace(said)
	text, hint, _ := strings.Cut(said, "\nhint: ")
	lines := strings.Split(text, "\n")
	last := strings.TrimPrefix(strings.TrimSpace(lines[len(lines)-1]), "hb: ")
	code := 0
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		code = exit.ExitCode()
	}
	switch {
	case code == 127:
		return core.Faultf(core.CodeNoNode, "%s: ssh finds no hb there: %s", t.host, last).
			WithHint("install hb there, or link it into a directory of that PATH, such as /usr/local/bin")
	case code == int(core.CodeUsage):
		return core.Faultf(core.CodeNo, "%s runs an older hb, which --via cannot use: %s", t.host, last).
			WithHint("ssh %s hb ... works with every version", t.host)
	case code == 255 || code <= 0:
		if said == "" {
			last = fmt.Sprint(err)
		}
		fault := core.Faultf(core.CodeNoNode, "ssh %s: %s", t.host, last)
		if len(lines) > 1 { // such as that the key of the host has changed, and what to do then
			fault = fault.WithHint("ssh %s true shows all that ssh has to say", commandLine([]string{t.host}))
		}
		return fault
	}
	return core.Faultf(core.Code(code), "%s: %s", t.host, last).WithHint("%s", hint) // hb relay's own
}

// relayOptions are those of the stream that carries the connections.
func relayOptions() *yamux.Config {
	o := yamux.DefaultConfig()
	o.LogOutput = io.Discard
	o.EnableKeepAlive, o.ConnectionWriteTimeout, o.StreamOpenTimeout, o.StreamCloseTimeout = false, time.Hour, 0, 0 // see likeScp
	o.MaxStreamWindowSize = 8 << 20                                                                                 // for files over a long way
	return o
}

// greeting reads up to the line with which hb relay begins.
func greeting(conn net.Conn) (io.ReadWriteCloser, error) {
	in := bufio.NewReader(io.LimitReader(conn, 1<<20))
	for {
		line, err := in.ReadString('\n')
		if strings.HasSuffix(strings.TrimRight(line, "\r\n"), relayGreeting) { // what a shell printed may lack its line break
			rest, _ := in.Peek(in.Buffered())
			return relayed{io.MultiReader(bytes.NewReader(rest), conn), conn}, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// relayed is a connection of which something was read already.
type relayed struct {
	io.Reader
	net.Conn
}

// Read gives first what was read already.
func (r relayed) Read(p []byte) (int, error) { return r.Reader.Read(p) }

// socketPair is a connection, and its other end for a child.
func socketPair() (ours net.Conn, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, core.Faultf(core.CodeInternal, "socketpair: %v", err)
	}
	end := os.NewFile(uintptr(fds[0]), "ssh")
	defer end.Close() // FileConn has its own
	if ours, err = net.FileConn(end); err != nil {
		unix.Close(fds[1])
		return nil, nil, core.Faultf(core.CodeInternal, "%v", err)
	}
	return ours, os.NewFile(uintptr(fds[1]), "ssh"), nil
}

// lastWords keeps the end of what is written to it.
type lastWords struct {
	mu   sync.Mutex
	text []byte
}

// Write takes everything.
func (t *lastWords) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-4096):]
	return len(p), nil
}

// String is what was kept.
func (t *lastWords) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}

// carry copies between two connections until both ways have ended or ctx has.
func carry(ctx context.Context, a, b net.Conn) {
	defer context.AfterFunc(ctx, func() { a.Close(); b.Close() })()
	var ways sync.WaitGroup
	for _, way := range [][2]net.Conn{{a, b}, {b, a}} {
		ways.Go(func() {
			io.Copy(way[0], way[1])
			if half, can := way[0].(interface{ CloseWrite() error }); can {
				half.CloseWrite()
			} else {
				way[0].Close()
			}
		})
	}
	ways.Wait()
	a.Close()
	b.Close()
}
