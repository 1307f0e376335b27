package cluster_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/netutil/nettest"
)

// The node and hb web run as different users of the socket's group.
const (
	nodeUser    = 65534 // nobody
	pageUser    = 1     // daemon
	socketGroup = 65534
)

const sharedNodeConfig = `[node]
name = "web1"
data = "%s/web1"
socket = %q
bind = ["127.0.0.1:7117"]
slots = 4
allow_exec = true
[socket]
group = "%d"
submit = []
[discover]
beacons = false
`

// isolated is shell code that runs its arguments with only a loopback interface.
const isolated = `ip link set lo up && exec "$@"`

// startSharedNode starts a node with credentials, at which pageUser may only read. A node with --dev
// would let no other user in. It returns the node, and a copy of hb that all users can run.
func startSharedNode(t *testing.T) (c *realCluster, program string) {
	t.Helper()
	if os.Getuid() != 0 || exec.Command("unshare", "--net", "sh", "-c", isolated, "sh", "setpriv", "--version").Run() != nil {
		t.Skip("SKIPPED: it needs root, ip, setpriv and a network namespace, so the page behind a proxy is NOT tested in this run")
	}
	c = newRealCluster(t, shortTempDir(t))
	program = filepath.Join(c.dir, "hb")
	config := filepath.Join(c.dir, "hb.toml")
	binary, err := os.ReadFile(apptest.Program())
	if err != nil {
		t.Fatal(err)
	}
	for _, err := range []error{
		apptest.WriteProgram(program, string(binary)),
		os.Chmod(program, 0o755),
		os.WriteFile(config, fmt.Appendf(nil, sharedNodeConfig, c.dir, c.socket, socketGroup), 0o644),
		os.Chown(c.dir, nodeUser, socketGroup),
		os.Chmod(c.dir, 0o755),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	asNode := func(args ...string) *exec.Cmd {
		cmd := exec.Command("unshare", "--net", "sh", "-c", isolated, "sh",
			"setpriv", fmt.Sprint("--reuid=", nodeUser), fmt.Sprint("--regid=", socketGroup), "--clear-groups", program, "--config", config)
		cmd.Args = append(cmd.Args, args...)
		cmd.Dir = c.dir
		cmd.Env = append(os.Environ(), "HOME="+c.dir)
		return cmd
	}
	out, err := asNode("init", "--no-start").CombinedOutput()
	if err != nil {
		t.Fatalf("hb init: %v: %s", err, out)
	}
	c.commands["web1"] = func() *exec.Cmd { return asNode("node") }
	c.start("web1")
	c.must("", "wait", "leader", "--timeout", "60s")
	return c, program
}

// startProxy returns the URL of a reverse proxy for a socket. Like nginx, it has an error page in HTML.
// It never answers a request that comes while drops is true.
func startProxy(t *testing.T, socket string, drops *atomic.Bool) string {
	forward := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = "page"
		},
		Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) }},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			http.Error(w, "<h1>Bad Gateway</h1>", http.StatusBadGateway)
		},
		ErrorLog: log.New(io.Discard, "", 0), // it would report each stream that an outage breaks
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if drops.Load() {
			<-r.Context().Done()
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { _ = proxy.Config.Close() }) // proxy.Close would wait for the streams
	return proxy.URL + "/"
}

func TestASharedPageOutlastsOutagesBehindAProxy(t *testing.T) {
	b := startBrowser(t)
	c, program := startSharedNode(t)
	dir := shortTempDir(t)
	err := os.Chown(dir, pageUser, socketGroup)
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(dir, "page")
	c.commands["page"] = func() *exec.Cmd {
		cmd := exec.Command(program, "web", "--socket", c.socket, "--listen", "unix:"+socket)
		cmd.Dir = "/"
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: pageUser, Gid: socketGroup}}
		return cmd
	}
	startPage := func() {
		c.launch("page")
		nettest.Eventually(t, "the socket of hb web", func() bool {
			_, err := os.Stat(socket)
			return err == nil
		})
	}
	startPage()
	w := startWatch(b, c, "web1", false, func() string { return startProxy(t, socket, new(atomic.Bool)) })

	c.kill("web1")
	w.seesOutage(`/no node answers/`)
	c.start("web1")
	w.seesRecovery("after a restart")

	// Meanwhile another page loses its requests, as on a laptop that changes its network.
	var drops atomic.Bool
	b.open(startProxy(t, socket, &drops))
	b.sees("#lists", `/2 of 5 ended/`)
	drops.Store(true)
	b.sees("#wrong", `/no answer has come|hb web does not answer/`)
	drops.Store(false)
	w.freeze()
	b.sees("#lists", `/3 of 5 ended/`)
	b.until(`!document.querySelector(".old")`)

	c.stop("page")
	w.seesOutage(`/a proxy answers/`)
	startPage()
	w.seesRecovery("after a restart of hb web")
	for _, p := range w.pages {
		if text := p.text("body"); strings.Contains(text, "passed 0") {
			t.Errorf("#%s shows output to a user who may not see it:\n%s", p.hash, text)
		}
	}
	b.complaints()
}
