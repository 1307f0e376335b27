package cluster_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hb/commands/apptest"
	"hb/core/control"
)

// sharePage starts hb web --listen, and returns it with the first line of its stderr.
func sharePage(t *testing.T, node, listen string) (*exec.Cmd, string) {
	t.Helper()
	hb := exec.Command(apptest.Program(), "web", "--socket", node, "--listen", listen)
	hb.Args[0] = "hb"
	complaints, err := hb.StderrPipe()
	if err == nil {
		err = hb.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = hb.Process.Kill()
		_ = hb.Wait()
	})
	line, _ := bufio.NewReader(complaints).ReadString('\n')
	return hb, line
}

func TestASharedPage(t *testing.T) {
	s := &scene{members: 3, tasks: 4}
	node, path := serveScene(t, s), filepath.Join(t.TempDir(), "web")
	first, _ := sharePage(t, node, "unix:"+path)
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("the socket is %v: %v", info, err)
	}
	for listen, want := range map[string]string{"unix:" + path: "in use", "127.0.0.1:8080": "expected unix:PATH", "unix:@web": "expected unix:PATH", "unix:" + filepath.Dir(path): "no socket"} {
		if _, said := sharePage(t, node, listen); !strings.Contains(said, want) {
			t.Errorf("--listen %s: %q, want %q", listen, said, want)
		}
	}
	_ = first.Process.Kill()
	_ = first.Wait()
	second, _ := sharePage(t, node, "unix:"+path) // in the place of the stale socket

	proxy := http.Client{Transport: &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", path) }}}
	ask := func(method, path, site string, want int) {
		t.Helper()
		r, _ := http.NewRequest(method, "http://hb.example.com"+path, nil)
		r.Header.Set("Sec-Fetch-Site", site)
		resp, err := proxy.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != want {
			t.Errorf("%s %s from %s: HTTP %d, want %d: %.200s", method, path, site, resp.StatusCode, want, text)
		}
	}
	ask("GET", "/", "cross-site", 200)
	ask("GET", "/data/look", "same-origin", 200)
	ask("GET", "/data/look", "cross-site", 403)
	ask("POST", "/data/look", "same-origin", 405)

	s.becomeAdmin()
	ask("GET", "/data/look", "same-origin", 502)
	if _, said := sharePage(t, node, "unix:"+path+"2"); !strings.Contains(said, "administrator") {
		t.Errorf("as an administrator: %q", said)
	}
	_ = second.Process.Signal(syscall.SIGTERM)
	err = second.Wait()
	if _, gone := os.Stat(path); err != nil || gone == nil {
		t.Errorf("after SIGTERM: %v; the socket: %v", err, gone)
	}
}

// becomeAdmin makes the scene take its clients for administrators, as after a reload and a new connection.
func (s *scene) becomeAdmin() {
	s.right.Store(uint32(control.Admin))
	s.server.SetKeepAlivesEnabled(false) // which closes the idle connections
}
