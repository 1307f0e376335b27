package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"hb/netutil/nettest"
)

// leakScript does once each thing that a node does all its life. $SEED is the address of a member.
const leakScript = `
run() { hb run --user root "$@"; }
await() { until [ -e "$1" ]; do sleep 0.05; done; rm "$1"; }
# interrupt SIGNAL ARGUMENTS: sends a signal to a client while its command runs.
interrupt() {
	signal=$1
	shift
	"$0" "$@" -- sh -c 'echo output; touch "$0/began"; exec sleep 600' "$PWD" >/dev/null 2>&1 &
	await began
	kill -"$signal" $!
	wait $! || true
}

echo input >file
run --all -- seq 10000 >/dev/null
run --stdin -- cat <file
run --replicate --send file --fetch result -- cp file result
seq 3 | run --each - -- echo {}
run --time-limit 100ms -- sleep 600 || [ $? = 124 ]
run -- /no/such/program || [ $? = 127 ]
hb exec -- true
hb lock name -- true
hb probe --mesh
hb probe n1 n2 n3

"$0" events --follow >/dev/null &
reader=$!
interrupt TERM run --user root
interrupt KILL run --user root
interrupt TERM lock name
interrupt KILL lock --lease 3s "name$$"
kill -KILL $reader
for id in $(hb tasks --status running -o plain | cut -f1); do
	hb task cancel "$id"
	hb task wait "$id" || true
done

HB_JOIN_TOKEN=$(hb token create --worker spot) env -u HB_SOCKET "$0" node --ephemeral --seed "$SEED" >worker.log 2>&1 &
worker=$!
trap 'kill $worker' EXIT
hb wait workers=1
run --pool spot --send file --fetch copy -- cp file copy
trap - EXIT
kill $worker
wait $worker
`

func TestASecondRoundLeavesNoMoreGoroutinesOrDescriptors(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	_, c := lanCluster(t, 3)
	config := filepath.Join(t.TempDir(), "hb.toml")
	if err := os.WriteFile(config, []byte("[node]\nallow_exec = true\nslots = 4\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, n := range c.nodes {
		n.Args = []string{"--config", config}
	}
	c.startAll()
	c.must(c.nodes[0], "wait", "ready", "members=3", "voters=3", "--timeout", "60s")
	round := func() {
		for _, n := range c.nodes {
			c.script(n, "SEED="+n.Addr+leakScript)
		}
	}

	round()
	before := map[*node]resources{}
	for _, n := range c.nodes {
		// What has yet to be released would hide a leak of the same kind.
		c.eventually(n.Name+" closes its spare HTTP connections", 2*time.Minute, func() bool {
			return c.resources(n)["goroutine of net/http.(*Transport).dialConn"] == 0
		})
	}
	for _, n := range c.nodes {
		before[n] = c.resources(n)
	}
	round()
	for _, n := range c.nodes {
		var grown []string
		// The second round may be the first to use a stream, which then stays for two minutes.
		released := nettest.Within(3*time.Minute, func() bool {
			grown = nil
			for kind, count := range c.resources(n) {
				if count > before[n][kind] {
					grown = append(grown, fmt.Sprintf("%s: %d, then %d", kind, before[n][kind], count))
				}
			}
			return len(grown) == 0
		})
		if !released {
			t.Fatalf("%s has grown:\n%s", n.Name, strings.Join(grown, "\n"))
		}
	}
}

// resources counts goroutines by the function that has started them, and descriptors by their type.
type resources map[string]int

// resources returns what a node holds in each of a few samples.
func (c *cluster) resources(n *node) resources {
	c.t.Helper()
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	least := c.sampleResources(n)
	for range 2 {
		<-tick.C
		sample := c.sampleResources(n)
		for kind, count := range least {
			least[kind] = min(count, sample[kind])
		}
	}
	return least
}

func (c *cluster) sampleResources(n *node) resources {
	c.t.Helper()
	r := resources{}
	r.addDescriptors(strconv.Itoa(n.Cmd.Process.Pid))
	for line := range strings.Lines(c.get(n, "/debug/pprof/goroutine?debug=2")) {
		if creator, ok := strings.CutPrefix(line, "created by "); ok {
			r["goroutine of "+strings.Fields(creator)[0]]++
		}
	}
	if r["socket"] == 0 || r["goroutine of net/http.(*Server).Serve"] == 0 {
		c.t.Fatalf("the sample of %s lacks what every node has: %v", n.Name, r)
	}
	return r
}

// addDescriptors counts what a process has open, and its descendants, such as the runner.
func (r resources) addDescriptors(pid string) {
	links, _ := filepath.Glob("/proc/" + pid + "/fd/*") // the pattern is valid
	once := map[string]bool{}
	for _, link := range links {
		target, err := os.Readlink(link)
		name := filepath.Base(target)
		switch {
		case err != nil: // it was closed meanwhile
		case (name == "schedstat" || name == "next.part") && !once[target]:
			once[target] = true // a node opens one for each thread and each log, whenever it needs to
		case filepath.IsAbs(target):
			r["file"]++
		default:
			kind, _, _ := strings.Cut(target, ":")
			r[kind]++
		}
	}
	lists, _ := filepath.Glob("/proc/" + pid + "/task/*/children")
	for _, list := range lists {
		children, _ := os.ReadFile(list) // the thread may have ended
		for child := range strings.FieldsSeq(string(children)) {
			r.addDescriptors(child)
		}
	}
}
