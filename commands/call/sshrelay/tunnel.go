// Package sshrelay implements --via: it reaches the node of another machine through ssh(1),
// with the rights that the user has there. ssh runs hb relay on that machine, and one stream
// carries all connections to the node's socket.
package sshrelay

import (
	"bufio"
	"bytes"
	"cmp"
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
	"hb/core/text/shellwords"
)

// Tunnel is a connection to the node of another machine. It restarts ssh when necessary.
type Tunnel struct {
	host, socket string        // socket: there; empty: where hb finds it
	limit        time.Duration // for ssh to connect, and then for hb relay to greet
	mu           sync.Mutex
	session      *yamux.Session
	refusal      error // of Open, for the next Dial to return
}

// Open connects to host. socket is the node's socket there, or "" for the default. ssh may
// ask for a password now, so that this does not count against the timeout of a request. If
// the connection fails, the first Dial returns the error.
func Open(host, socket string, timeout time.Duration) *Tunnel {
	t := &Tunnel{host: host, socket: socket, limit: timeout}
	if conn, err := t.Dial(); err != nil {
		t.refusal = err
	} else {
		t.refusal = conn.Close()
	}
	return t
}

// Dial opens a connection to the remote node's socket.
func (t *Tunnel) Dial() (net.Conn, error) {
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
	stream, err := t.session.Open()
	if err != nil {
		return nil, err
	}
	// Closing a stream waits for the link, and ends no read or write on it. Closing a pipe does,
	// which is how a request is cancelled.
	ours, theirs := net.Pipe()
	go pipe(context.Background(), theirs, stream)
	return ours, nil
}

// relayGreeting is the line that hb relay prints first. A shell's start-up files may print
// something before it.
const relayGreeting = "hb relay 1"

// staleAfter is how long a shared connection may stay silent before it is replaced. It is dead
// if this machine has changed its network.
const staleAfter = 5 * time.Second

// open starts ssh, and hb relay at its other end.
func (t *Tunnel) open() (*yamux.Session, error) {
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
		// Current users of the old connection keep it. If it does not stop, relay fails below.
		_ = exec.Command(program, append(slices.Clone(shared), "-O", "stop", "--", t.host)...).Run()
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

// errSilent means that hb relay did not greet in time.
var errSilent = errors.New("no greeting")

// relay starts hb relay on the remote machine, and waits up to limit for its greeting.
func (t *Tunnel) relay(program string, options []string, limit time.Duration) (*yamux.Session, error) {
	command := []string{"hb", "relay"}
	if t.socket != "" {
		command = []string{"hb", "--socket", t.socket, "relay"}
	}
	args := append(slices.Clone(options), "-T", "-o", "BatchMode=yes", "--", t.host, shellwords.JoinLiteral(command...))
	ours, theirs, err := socketPair()
	if err != nil {
		return nil, err
	}
	stderr := &tailBuffer{}
	ssh := exec.Command(program, args...)
	ssh.Stdin, ssh.Stdout, ssh.Stderr = theirs, theirs, stderr
	ssh.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // ^C is for hb, which has more to say to the node
	ssh.WaitDelay = time.Second                          // for what else may keep its standard error open
	err = ssh.Start()
	_ = theirs.Close() // ssh has its own copy
	if err != nil {
		_ = ours.Close()
		return nil, core.Faultf(core.CodeNoNode, "ssh: %v", err)
	}
	ended := make(chan error, 1)
	go func() { ended <- ssh.Wait() }()
	var stream io.ReadWriteCloser
	if err = ours.SetReadDeadline(time.Now().Add(limit)); err == nil {
		stream, err = readGreeting(ours)
	}
	if err = cmp.Or(err, ours.SetReadDeadline(time.Time{})); err != nil {
		_ = ours.Close() // ssh ends with its input
		if errors.Is(err, os.ErrDeadlineExceeded) {
			_ = ssh.Process.Kill() // it may have ended
			return nil, errSilent
		}
		return nil, t.explain(<-ended, stderr.String())
	}
	session, err := yamux.Client(stream, relayOptions())
	if err != nil {
		return nil, core.Faultf(core.CodeInternal, "%v", err)
	}
	return session, nil
}

// share returns ssh's options for a master connection that commands share for some minutes.
// Unless an old one exists it starts one, and ssh may ask for a password.
func (t *Tunnel) share(program string, options []string) (shared []string, old bool, err error) {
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
		return shared, true, there.Close()
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) { // left by an ssh that was killed
		return nil, false, nil
	}
	words, err := os.CreateTemp(dir, "hb-via-")
	if err != nil {
		return nil, false, nil
	}
	defer func() { _ = os.Remove(words.Name()) }()
	defer words.Close()
	options = append(slices.Clone(options), shared...)
	master := exec.Command(program, append(options, "-o", "ControlMaster=yes", "-o", "ControlPersist=10m", "-fN", "--", t.host)...)
	master.Stderr = words // a file, not a pipe: whoever goes on in the background keeps nobody waiting
	if err := master.Run(); err != nil {
		text, _ := os.ReadFile(words.Name())
		return nil, false, t.explain(err, string(text))
	}
	return shared, false, nil
}

// ownDirectory creates dir if necessary, and reports whether only this user can write to it.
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

// explain returns the error for an ssh, or a remote hb, that ended before the greeting.
func (t *Tunnel) explain(err error, stderr string) error {
	stderr = strings.TrimSpace(stderr)
	text, hint, _ := strings.Cut(stderr, "\nhint: ")
	hint = strings.ReplaceAll(hint, "\nhint: ", "; ")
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
			WithHint("%s ... works with every version", shellwords.Join("ssh", t.host, "hb"))
	case code == 255 || code <= 0:
		if stderr == "" {
			last = fmt.Sprint(err)
		}
		fault := core.Faultf(core.CodeNoNode, "ssh %s: %s", t.host, last)
		if len(lines) > 1 { // such as that the key of the host has changed, and what to do then
			fault = fault.WithHint("ssh %s true shows all that ssh has to say", shellwords.Quote(t.host))
		}
		return fault
	}
	return core.Faultf(core.Code(code), "%s: %s", t.host, last).WithHint("%s", hint) // hb relay's own
}

// relayOptions returns the configuration of the multiplexer.
func relayOptions() *yamux.Config {
	o := yamux.DefaultConfig()
	o.LogOutput = io.Discard
	o.EnableKeepAlive, o.ConnectionWriteTimeout, o.StreamOpenTimeout, o.StreamCloseTimeout = false, time.Hour, 0, 0 // see likeScp
	o.MaxStreamWindowSize = 8 << 20                                                                                 // for files over a long way
	return o
}

// readGreeting skips everything up to and including relayGreeting.
func readGreeting(conn net.Conn) (io.ReadWriteCloser, error) {
	in := bufio.NewReader(io.LimitReader(conn, 1<<20))
	for {
		line, err := in.ReadString('\n')
		if strings.HasSuffix(strings.TrimRight(line, "\r\n"), relayGreeting) { // what a shell printed may lack its line break
			rest, _ := in.Peek(in.Buffered())
			return bufferedConn{io.MultiReader(bytes.NewReader(rest), conn), conn}, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// bufferedConn is a connection with bytes that were read ahead.
type bufferedConn struct {
	io.Reader
	net.Conn
}

// Read returns those bytes first.
func (r bufferedConn) Read(p []byte) (int, error) { return r.Reader.Read(p) }

// socketPair returns a connection, and its other end as a file for a child process.
func socketPair() (ours net.Conn, theirs *os.File, err error) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, core.Faultf(core.CodeInternal, "socketpair: %v", err)
	}
	end := os.NewFile(uintptr(fds[0]), "ssh")
	defer end.Close() // FileConn has its own
	if ours, err = net.FileConn(end); err != nil {
		_ = unix.Close(fds[1])
		return nil, nil, core.Faultf(core.CodeInternal, "%v", err)
	}
	return ours, os.NewFile(uintptr(fds[1]), "ssh"), nil
}

// tailBuffer keeps the last 4 KiB that are written to it.
type tailBuffer struct {
	mu   sync.Mutex
	text []byte
}

// Write never fails.
func (t *tailBuffer) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-4096):]
	return len(p), nil
}

// String returns what was kept.
func (t *tailBuffer) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return string(t.text)
}
