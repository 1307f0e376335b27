package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// buildKV builds the manual's key-value store in a module of its own. Beside it, with the suffix
// 1, is its version 1, which takes an append for a replacement. Both give up on a request after
// the time in its query.
func buildKV(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	cmd := exec.Command("sh", "-ec", `
		hb=$(cd ../.. && pwd)
		cp ../cmd/kv/main.go "$hb/go.sum" "$1" && cd "$1"
		go mod init kv && go mod edit -require hb@v0.0.0 -replace "hb=$hb"
		change() { grep -q "$1" main.go && sed -i "s/$1/$2/" main.go; }
		change '10.time.Second' 'func() time.Duration { d, _ := time.ParseDuration(r.URL.RawQuery); return d }()'
		go build -mod=mod -buildvcs=false -ldflags=-s
		change 'const reads = 2' 'const reads = 1'
		change 'if c.Append {' 'if false {'
		go build -buildvcs=false -ldflags=-s -o kv1`, "sh", dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, out)
	}
	return filepath.Join(dir, "kv")
}

// A kvCluster is a cluster with the store beside each node, and what clients have seen of it.
type kvCluster struct {
	*cluster
	program string
	stores  map[*node]*exec.Cmd
	argv    map[*node][]string // of each store, without its socket
	began   time.Time
	starts  atomic.Int64 // of stores
	retried atomic.Int64 // writes that were repeated after a read

	requests atomic.Int64
	answered [3]atomic.Int64 // by node
	mutex    sync.Mutex
	history  []porcupine.Operation
}

type kvRequest struct{ method, key, value string }

// kvModel is the store without replication. The output of a request without an answer is nil.
func kvModel() porcupine.Model {
	return porcupine.Model{
		Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
			byKey := map[string][]porcupine.Operation{}
			for _, o := range history {
				byKey[o.Input.(kvRequest).key] = append(byKey[o.Input.(kvRequest).key], o)
			}
			return slices.Collect(maps.Values(byKey))
		},
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			q, old := input.(kvRequest), state.(string)
			return output == nil || output == state, map[string]string{"GET": old, "PUT": q.value, "POST": old + q.value}[q.method]
		},
	}
}

// bounded returns an equivalent history without open operations, each of which doubles the search.
// All values are distinct, so a write without an answer took effect before the first answer that
// shows its value. If none does, it may as well take effect last, and is left out.
func bounded(history []porcupine.Operation) (closed []porcupine.Operation) {
	seen := map[string]int64{}
	for _, o := range history {
		output, _ := o.Output.(string)
		for value := range strings.FieldsSeq(output) {
			if first, ok := seen[value]; !ok || o.Return < first {
				seen[value] = o.Return
			}
		}
	}
	for _, o := range history {
		if o.Output == nil {
			first, ok := seen[strings.TrimSpace(o.Input.(kvRequest).value)]
			if !ok {
				continue
			}
			o.Return = max(o.Call, first)
		}
		closed = append(closed, o)
	}
	return closed
}

// restartStore kills the store beside a node, if it runs, and starts it with an empty state.
func (k *kvCluster) restartStore(n *node) {
	k.t.Helper()
	k.killStore(n)
	k.starts.Add(1)
	socket := filepath.Join(n.Dir, "kv.sock")
	_ = os.Remove(socket) // there is none at first
	k.must(n, "wait", "ready", "--timeout", "90s")
	cmd := exec.Command(k.argv[n][0], append(k.argv[n][1:], socket)...)
	cmd.Env, cmd.Stderr = []string{"HB_SOCKET=" + n.Socket}, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		k.t.Fatal(err)
	}
	k.stores[n] = cmd
}

func (k *kvCluster) killStore(n *node) {
	if cmd := k.stores[n]; cmd != nil {
		_, _ = cmd.Process.Kill(), cmd.Wait() // Wait reports the signal
	}
}

var (
	errKVRefused = errors.New("the store has changed nothing")
	errKVUnknown = errors.New("the store does not know the outcome")
)

// send sends a request to the store beside a node.
func (k *kvCluster) send(n *node, q kvRequest, limit time.Duration) (string, error) {
	conn, err := net.Dial("unix", filepath.Join(n.Dir, "kv.sock"))
	if err != nil {
		return "", errKVRefused
	}
	defer conn.Close()
	r, err := http.NewRequest(q.method, fmt.Sprintf("http://kv/%s?%dns", q.key, limit), strings.NewReader(q.value))
	if err != nil {
		return "", err
	}
	resp, err := (&http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}).RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	switch resp.StatusCode {
	case http.StatusOK:
		return string(body), err
	case http.StatusServiceUnavailable:
		return string(body), errKVRefused
	case http.StatusGatewayTimeout:
		return "", errKVUnknown
	}
	return "", errors.New(string(body))
}

// mustPut sets a value that is not part of the history.
func (k *kvCluster) mustPut(n *node, key, value string) {
	k.t.Helper()
	k.eventually("a value is set", time.Minute, func() bool {
		_, err := k.send(n, kvRequest{"PUT", key, value}, kvLimit)
		return err == nil
	})
}

const kvKeys, kvLimit = 4, 10 * time.Second

// pay writes a key of its own in a hurry. If the outcome is unknown, it reads the key, and writes
// it again only if it is empty. The history then says that the first write never happened.
func (k *kvCluster) pay(n *node, hurry time.Duration) (inTime bool) {
	id, starts := fmt.Sprint("payment", k.requests.Add(1)), k.starts.Load()
	write, read := kvRequest{"PUT", id, id}, kvRequest{"GET", id, ""}
	var history []porcupine.Operation
	do := func(q kvRequest, limit time.Duration) (string, error) {
		call := time.Since(k.began)
		got, err := k.send(n, q, limit)
		history = append(history, porcupine.Operation{Input: q, Output: got, Call: int64(call), Return: int64(time.Since(k.began))})
		return got, err
	}
	_, first := do(write, hurry)
	if first != errKVUnknown && first != errKVRefused {
		return true
	}
	history = nil
	got, err := do(read, kvLimit)
	if err != nil || first == errKVUnknown && got == id {
		return err == nil
	}
	if _, err := do(write, kvLimit); err == nil && starts == k.starts.Load() { // only the same replica settles it
		k.mutex.Lock()
		defer k.mutex.Unlock()
		k.history = append(k.history, history...)
		if first == errKVUnknown {
			k.retried.Add(1)
		}
	}
	return false
}

// upgrade replaces the stores one at a time, first by version 2 that writes version 1, and then
// by one that writes version 2. The last store is forgotten in the first round, and must stop.
func (k *kvCluster) upgrade(*node) {
	k.t.Helper()
	restart := func(n *node, writes string) {
		k.argv[n] = []string{k.program, "-writes", writes}
		k.restartStore(n)
	}
	forgotten := k.nodes[2]
	for _, n := range k.nodes[:2] {
		restart(n, "1")
		k.progress(nil)
	}
	restart(k.nodes[0], "2")
	k.progress(forgotten)
	k.eventually("hb check names the store that has stopped", time.Minute, func() bool {
		return strings.Contains(k.hb(k.nodes[0], "check").out, "@"+forgotten.Name+" stopped")
	})
	restart(forgotten, "2")
	k.progress(nil)
	restart(k.nodes[1], "2")
}

// work has two clients at each node read and write, and a third pay, until stop is called.
func (k *kvCluster) work() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for i := range 2 * len(k.nodes) {
		clients.Go(func() {
			for pace := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-pace {
				q := kvRequest{[]string{"GET", "GET", "PUT", "POST", "POST"}[rand.IntN(5)], fmt.Sprint(rand.IntN(kvKeys)), fmt.Sprint(k.requests.Add(1), " ")}
				o := porcupine.Operation{Input: q, Call: int64(time.Since(k.began)), Return: math.MaxInt64}
				if got, err := k.send(k.nodes[i/2], q, kvLimit); err == nil {
					o.Output, o.Return = got, int64(time.Since(k.began))
					k.answered[i/2].Add(1)
				} else if q.method == "GET" || errors.Is(err, errKVRefused) {
					continue
				}
				k.mutex.Lock()
				k.history = append(k.history, o)
				k.mutex.Unlock()
			}
		})
	}
	for _, n := range k.nodes {
		clients.Go(func() {
			hurry := time.Millisecond // follows the time at which half of the writes get through
			for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
				if k.pay(n, rand.N(2*hurry)) {
					hurry = max(hurry*3/4, time.Microsecond)
				} else {
					hurry = min(hurry*4/3, 100*time.Millisecond)
				}
			}
		})
	}
	stop = func() {
		cancel()
		clients.Wait()
	}
	k.t.Cleanup(stop)
	return stop
}

// progress waits until the store of every node but one has answered many more requests.
func (k *kvCluster) progress(but *node) {
	k.t.Helper()
	for i, n := range k.nodes {
		want := k.answered[i].Load() + 150
		k.eventually(n.Name+" answers", 90*time.Second, func() bool { return n == but || k.answered[i].Load() >= want })
	}
}

// refuses waits until the store of a node without a leader says so, and that it has changed nothing.
func (k *kvCluster) refuses(n *node) {
	k.t.Helper()
	k.eventually("a write is refused for lack of a leader", time.Minute, func() bool {
		why, err := k.send(n, kvRequest{"PUT", "cut-off", ""}, time.Second)
		return err == errKVRefused && strings.Contains(why, "the node knows no leader")
	})
}

// compactWithout writes so much while a node is down that the others delete what it lacks.
func (k *kvCluster) compactWithout(n *node) {
	k.t.Helper()
	index := strings.TrimSpace(k.must(n, "log", "append", "before the compaction"))
	k.kill(n)
	for range 600 {
		k.mustPut(k.other(n), "ballast", strings.Repeat("x", 45<<10))
	}
	for _, other := range k.nodes {
		k.eventually("the log is compacted", time.Minute, func() bool {
			return other == n || strings.Contains(k.hb(other, "log", "--from", index, "--count", "1").err, "has deleted")
		})
	}
	k.start(n)
}

// wipe replaces a node by one with an empty disk. Its store keeps running.
func (k *kvCluster) wipe(n *node) {
	k.t.Helper()
	k.kill(n)
	if err := os.RemoveAll(n.Data()); err != nil {
		k.t.Fatal(err)
	}
	k.progress(n)
	k.must(k.other(n), "forget", "--force", "--yes", n.Name)
	if r := n.set(k.t, "join", strings.TrimSpace(k.must(k.other(n), "token", "create")), k.other(n).Addr); r.code != 0 {
		k.t.Fatalf("hb join: %+v", r)
	}
	k.start(n)
	k.must(n, "wait", "ready", "voters=3", "--timeout", "90s")
}

// restore takes a backup, has all stores apply writes that it lacks, and restores it. The stores
// keep running, and no client may see those writes.
func (k *kvCluster) restore() {
	k.t.Helper()
	backup := filepath.Join(k.t.TempDir(), "backup")
	k.must(k.nodes[0], "snapshot", "save", backup)
	for i := range kvKeys + len(k.nodes) {
		k.mustPut(k.nodes[i%len(k.nodes)], fmt.Sprint(i), "after the backup")
	}
	for _, n := range k.nodes {
		k.kill(n)
	}
	for i, n := range k.nodes {
		args := []string{"recover", "--rejoin", "--yes", "--data", n.Data()}
		if i == 0 {
			args = []string{"snapshot", "restore", "--yes", "--data", n.Data(), backup}
		}
		if r := k.offline(args...); r.code != 0 {
			k.t.Fatalf("hb %v: %+v", args, r)
		}
	}
	k.startAll()
}

func TestTheKeyValueStoreOfTheManualIsLinearizable(t *testing.T) {
	t.Parallel()
	l, c := lanCluster(t, 3)
	k := &kvCluster{cluster: c, program: buildKV(t), stores: map[*node]*exec.Cmd{}, argv: map[*node][]string{}, began: time.Now()}
	c.startAll()
	for _, n := range c.nodes {
		c.must(n, "wait", "ready", "voters=3", "leader", "--timeout", "90s")
		k.argv[n] = []string{k.program + "1"}
		k.restartStore(n)
		t.Cleanup(func() { k.killStore(n) })
	}
	stop := k.work()
	for _, fault := range []func(leader *node){
		k.upgrade,
		func(n *node) { c.kill(n); k.progress(n); c.start(n) },
		func(n *node) { l.plug(c.at(n), false); k.progress(n); k.refuses(n); l.plug(c.at(n), true) },
		k.restartStore,
		k.compactWithout,
		k.wipe,
		func(*node) { stop(); k.restore(); stop = k.work() },
		k.restartStore,
	} {
		k.progress(nil)
		fault(c.leader(c.nodes[0]))
	}
	k.progress(nil)
	stop()
	if result := porcupine.CheckOperationsTimeout(kvModel(), bounded(k.history), 2*time.Minute); result != porcupine.Ok {
		t.Errorf("porcupine calls the history of %d operations %s", len(k.history), result)
	}
	t.Logf("%d operations; %d writes were repeated after a read", len(k.history), k.retried.Load())
	if k.retried.Load() == 0 {
		t.Error("no client has read and then retried")
	}
}
