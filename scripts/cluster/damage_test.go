package cluster

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

var wholeMatrix = flag.Bool("damage", false, "run every cell of the damage matrix, not only a sample")

// A fileKind is one kind of file in a data directory.
type fileKind struct {
	name, glob string
	// named is what a message about it contains, after the directory. Empty: the file is only a
	// hint or a cache, and hb may replace it without a word.
	named string
	// promises marks the files on which the votes and acknowledgements of a voter rest.
	promises bool
}

var fileKinds = []fileKind{
	{"log", "wal/*.wal", "wal", true},
	{"covered", "wal/*.wal", "wal", true}, // a segment with only entries that the snapshot has
	{"snapshot", "snap/*.snap", "snap", true},
	{"id", "id", "id", true},
	{"instance", "instance", "instance", true},
	{"checkpoint", "checkpoint", "", true},
	{"journal", "journal/*.wal", "journal", false},
	{"key", "pki/node.key", "pki/node.key", false},
	{"certificate", "pki/node.crt", "pki/node.crt", false},
	{"machine", "pki/machine", "", false},
	{"history", "history.db", "history.db", false},
	{"mark", "history.mark", "", false},
	{"output", "spool/*", "", false},
	{"blob", "blobs/*", "", false},
	{"strength", "strength", "", false},
	{"lock", "lock", "", false},
}

// A harm returns what becomes of the bytes of a file, given those of an older copy. Nil deletes it.
// Other harms are done in place, which is the hardest to notice.
type harm struct {
	name string
	do   func(now, older []byte) []byte
}

var harms = []harm{
	{"truncated", func(b, _ []byte) []byte { return b[:used(b)/2] }},
	{"zeroed", func(b, _ []byte) []byte { return make([]byte, len(b)) }},
	{"flipped", flipBit},
	{"deleted", func(_, _ []byte) []byte { return nil }},
	{"older", func(_, older []byte) []byte { return older }}, // which lacks the newer files
	{"unreadable", nil}, // every read fails with EIO
}

// noOlderCopy says of which kinds no older copy can be made, and why. Any other cell fails if its
// harm changes nothing.
var noOlderCopy = map[string]string{
	"covered":     "it does not change any more",
	"key":         "it is written once",
	"machine":     "it is written once for a machine",
	"strength":    "it is written once for a machine",
	"certificate": "it changes after months; an older one is still valid, or has expired as in expiry_test.go",
}

// used returns the length of b without the zeros at its end.
func used(b []byte) int { return len(bytes.TrimRight(b, "\x00")) }

// flipBit changes the first byte that is not zero from the middle of the content on. In a segment it
// passes over the trailer of a frame, which is read only if the header is damaged.
func flipBit(b, _ []byte) []byte {
	b, segment := slices.Clone(b), bytes.Contains(b[:min(12, len(b))], []byte("hb-wal\n")) || bytes.Contains(b[:min(12, len(b))], []byte("hb-jour\n"))
	for i := used(b) / 2; i < len(b); i++ {
		if b[i] != 0 && !(segment && b[i&^63+24]&0x80 != 0) {
			b[i] ^= 4
			break
		}
	}
	return b
}

var sampleCells = []string{
	"log/deleted/running/only", "log/zeroed/running/three", "log/older/stopped/three",
	"log/flipped/stopped/only", "id/deleted/stopped/only", "key/zeroed/stopped/only",
	"log/older/stopped/only", "output/flipped/stopped/only",
	"log/unreadable/stopped/three", "covered/flipped/stopped/only",
}

// TestDamage damages each kind of file in each way, under a node that runs or not, and that is the
// only voter or one of three. Either the node then works with nothing lost, and has named the file;
// or hb status, hb check and hb doctor name the file and a command.
func TestDamage(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, kind := range fileKinds {
		for _, h := range harms {
			for _, where := range []string{"running/only", "running/three", "stopped/only", "stopped/three"} {
				name := kind.name + "/" + h.name + "/" + where
				if !*wholeMatrix && !slices.Contains(sampleCells, name) {
					continue
				}
				if why := noOlderCopy[kind.name]; why != "" && h.name == "older" {
					t.Logf("%-36s not applicable: %s", strings.ReplaceAll(name, "/", "-"), why)
					continue
				}
				if h.do == nil && strings.HasPrefix(where, "running") {
					t.Logf("%-36s not applicable: a read error shows when the file is next opened", strings.ReplaceAll(name, "/", "-"))
					continue
				}
				t.Run(strings.ReplaceAll(name, "/", "-"), func(t *testing.T) {
					t.Parallel()
					c := newCell(t, kind, h, strings.HasSuffix(where, "three"))
					if strings.HasPrefix(where, "running") {
						c.harmRunning()
					} else {
						c.harmStopped()
					}
					t.Logf("%-36s %s", strings.ReplaceAll(name, "/", "-"), c.verdict())
				})
			}
		}
	}
}

// A cell is one cluster of the matrix.
type cell struct {
	*cluster
	kind   fileKind
	harm   harm
	victim *node
	older  string   // a copy of its data directory from an earlier start
	keys   []string // whose writes were acknowledged
	tasks  []string // that have printed sent on the victim
	sent   []byte
	said   string // by the victim's earlier starts
}

func newCell(t *testing.T, kind fileKind, h harm, three bool) *cell {
	c := &cell{kind: kind, harm: h, older: filepath.Join(t.TempDir(), "older")}
	l, cl, token := begin(t, map[bool]int{false: 1, true: 3}[three])
	c.cluster, c.victim = cl, cl.nodes[0]
	for i := 1; i < l.count; i++ {
		c.join(c.set(l, i, fmt.Sprintf("n%d", i+1)), token)
	}
	c.settle()
	for i := range 5000 { // more than the record of a task keeps
		c.sent = fmt.Appendln(c.sent, i)
	}
	config, err := os.ReadFile(c.victim.Config)
	c.check(err)
	c.check(os.WriteFile(c.victim.Config, append(config, "[tasks.cat]\ncommand = [\"/bin/cat\", \"sent\"]\nuser = \"root\"\naccept_files = true\n"...), 0o600))
	c.check(os.WriteFile(filepath.Join(c.victim.Dir, "sent"), c.sent, 0o600))
	c.restart()
	c.work()
	c.halt(c.victim)
	c.check(exec.Command("cp", "-a", c.victim.Data(), c.older).Run())
	if h.name == "older" && kind.name == "id" { // which changes only with the raft ID or the epoch
		if r := c.victim.run(t, "recover", "--yes", map[bool]string{false: "--force", true: "--rejoin"}[three]); r.code != 0 {
			t.Fatalf("hb recover exits %d: %s", r.code, r.err)
		}
	}
	c.start(c.victim)
	c.settle()
	nettest.Eventually(t, "the victim votes", func() bool {
		_, settled := c.voters(c.victim)
		return settled && slices.Contains([]string{"voter", "leader"}, c.status(c.victim).Role)
	})
	if h.name == "older" && kind.name == "snapshot" || kind.name == "covered" {
		c.snapshotLog(c.victim)
	}
	c.work()
	if h.name == "older" && (kind.name == "mark" || kind.name == "history") {
		nettest.Eventually(t, "the history is flushed after the restart", func() bool {
			now, _ := os.ReadFile(filepath.Join(c.victim.Data(), "history.mark"))
			older, _ := os.ReadFile(filepath.Join(c.older, "history.mark"))
			return !bytes.Equal(now, older)
		})
	}
	return c
}

func (c *cell) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cell) settle() {
	for _, n := range c.nodes {
		c.must(n, "wait", "ready", "leader", fmt.Sprint("voters=", len(c.nodes)), "--timeout", "60s")
	}
}

func (c *cell) restart() {
	c.halt(c.victim)
	c.start(c.victim)
	c.settle()
}

// write reports whether a new key was acknowledged.
func (c *cell) write() bool {
	key := fmt.Sprint("k", len(c.keys))
	ok := c.hb(c.victim, "set", key, key, "--timeout", "20s").code == 0
	if ok {
		c.keys = append(c.keys, key)
	}
	return ok
}

// runTask has the victim print a file that is sent to it.
func (c *cell) runTask() (id string, r result) {
	if r = c.hb(c.victim, "submit", "--on", c.victim.Name, "--send", filepath.Join(c.victim.Dir, "sent"), "--send", filepath.Join(c.victim.Dir, "round"), "cat"); r.code != 0 {
		return "", r
	}
	id = strings.TrimSpace(r.out)
	if r = c.hb(c.victim, "task", "wait", id, "--timeout", "30s"); r.code != 0 {
		return id, r
	}
	return id, c.hb(c.victim, "task", "logs", id, "--timeout", "30s")
}

func (c *cell) work() {
	var id string
	var r result
	c.check(os.WriteFile(filepath.Join(c.victim.Dir, "round"), fmt.Append(nil, len(c.tasks)), 0o600)) // for a new blob
	nettest.Eventually(c.t, "a task runs before the damage", func() bool { id, r = c.runTask(); return r.code == 0 })
	c.tasks = append(c.tasks, id)
	for range 3 {
		nettest.Eventually(c.t, "a key is written before the damage", c.write)
	}
}

// damage harms every file of the cell's kind.
func (c *cell) damage() {
	data := c.victim.Data()
	paths, _ := filepath.Glob(filepath.Join(data, c.kind.glob))
	if len(paths) == 0 {
		c.t.Fatalf("there is no %s", c.kind.glob)
	}
	if c.kind.name == "covered" {
		if len(paths) < 2 {
			c.t.Fatal("the log has no older segment")
		}
		paths = paths[:1]
	}
	if c.harm.do == nil {
		spoil := failReads(c.t, data)
		for _, path := range paths {
			c.check(spoil(path))
			if text, err := os.ReadFile(path); !errors.Is(err, syscall.EIO) {
				c.t.Fatalf("%d bytes of %s can be read: %v", len(text), path, err)
			}
		}
		return
	}
	changed := false
	for _, path := range paths {
		now, err := os.ReadFile(path)
		c.check(err)
		older, _ := os.ReadFile(filepath.Join(c.older, strings.TrimPrefix(path, data)))
		to := c.harm.do(now, older)
		if c.kind.name == "history" && c.harm.name == "flipped" { // its middle may be a free page
			to = bytes.ReplaceAll(now, []byte(`"leader"`), []byte(`"leadar"`))
		}
		switch {
		case to == nil:
			c.check(os.Remove(path))
		case bytes.Equal(to, now):
			continue
		default:
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			c.check(err)
			_, err = f.Write(to)
			c.check(err)
			c.check(f.Truncate(int64(len(to))))
			c.check(f.Close())
		}
		changed = true
	}
	if !changed {
		c.t.Fatal("the harm changes nothing")
	}
}

// harmRunning damages a leader, and kills it once it has had the time to notice.
func (c *cell) harmRunning() {
	if c.leader(c.victim) != c.victim {
		nettest.Eventually(c.t, "the victim leads", func() bool {
			c.hb(c.victim, "leader", "transfer", c.victim.Name)
			return c.leader(c.victim) == c.victim
		})
	}
	c.damage()
	if !c.write() && !c.ended() {
		c.t.Errorf("it neither takes a write nor ends")
	}
	// The log gets no time: what was acknowledged must be on disk by now.
	if c.kind.name != "log" {
		if _, r := c.runTask(); r.code == 124 {
			c.t.Errorf("a task hangs: %s", r.err)
		}
		nettest.Within(10*time.Second, func() bool {
			return c.kind.named == "" || c.ended() || c.names(c.victim.Log.String()+c.hb(c.victim, "status", "--json").out)
		})
		if c.kind.named != "" && !c.names(c.victim.Log.String()) {
			if silent := c.silent(); silent != "" {
				c.t.Errorf("the running node has not noticed: %s", silent)
			}
		}
	}
	c.kill(c.victim)
	c.said = c.victim.Log.String()
	c.start(c.victim)
}

// harmStopped damages a stopped node. Of three voters, it and one other hold the last writes, and it
// first meets the third alone: if it votes for that one, they are lost.
func (c *cell) harmStopped() {
	if len(c.nodes) == 1 || !c.kind.promises {
		c.halt(c.victim)
		c.damage()
		c.start(c.victim)
		return
	}
	holder, behind := c.nodes[1], c.nodes[2]
	c.halt(behind)
	nettest.Eventually(c.t, "two of three write", c.write)
	c.kill(holder)
	c.halt(c.victim)
	c.damage()
	c.start(c.victim)
	c.start(behind)
	c.hb(behind, "wait", "leader", "--timeout", "6s")
	c.start(holder)
}

func (c *cell) ended() bool {
	select {
	case <-c.victim.Ended():
		return true
	default:
		return false
	}
}

func (c *cell) names(text string) bool {
	return strings.Contains(text, filepath.Join(c.victim.Data(), c.kind.named))
}

// silent returns what the first of hb status, check and doctor says that does not name the file and
// a command, or "".
func (c *cell) silent() string {
	for _, command := range []string{"status", "check", "doctor"} {
		r := c.victim.run(c.t, command)
		text := unfold(r.out + r.err)
		helps := strings.Contains(text, "hb recover") || strings.Contains(text, "hb join")
		if !c.names(text) || !helps || command != "status" && r.code == 0 && !strings.Contains(text, "warn") {
			return fmt.Sprintf("hb %s exits %d with: %s", command, r.code, text)
		}
	}
	return ""
}

// verdict says how the cell has ended, or fails the test.
func (c *cell) verdict() string {
	works := false
	nettest.Within(60*time.Second, func() bool {
		works = c.hb(c.victim, "wait", "ready", "leader", "--timeout", "3s").code == 0
		return works || c.ended() || len(c.nodes) == 1 && c.silent() == ""
	})
	if c.kind.name == "covered" && (!works || c.lost() != "" || strings.Contains(c.victim.Log.String(), "as raft ID")) {
		c.t.Fatal("the node has given up its log, although the snapshot has what was damaged")
	}
	if !works {
		return c.reported()
	}
	c.settle()
	if len(c.nodes) == 1 && c.kind.name == "log" && c.lost() != "" {
		return c.reported("--force") // or else its fencing tokens repeat
	}
	if _, r := c.runTask(); r.code != 0 || r.out != string(c.sent) {
		c.t.Fatalf("a new task exits %d with %d bytes: %s", r.code, len(r.out), r.err)
	}
	if lost := c.lost(); lost != "" {
		if len(c.nodes) > 1 && c.kind.promises {
			c.t.Fatalf("%s, although a majority had it", lost)
		}
		if silent := c.silent(); silent != "" {
			c.t.Fatalf("%s, and %s", lost, silent)
		}
		return "reported: " + lost
	}
	switch {
	case c.kind.named == "", c.kind.name == "covered" && c.harm.name == "deleted": // as compaction does
		return "harmless"
	case !c.names(c.said + c.victim.Log.String() + c.hb(c.victim, "status", "--json").out):
		c.t.Fatal("it works, but has not named the file")
	}
	return "repaired"
}

// lost names something that was acknowledged and is gone, or returns "". The output of a task is
// on one disk only: it may be gone, if hb task logs says so.
func (c *cell) lost() string {
	for _, n := range c.nodes {
		for _, key := range c.keys {
			var r result
			nettest.Eventually(c.t, "a read is answered", func() bool { r = c.hb(n, "get", "--agreed", key); return r.code != 106 && r.code != 124 })
			if strings.TrimSpace(r.out) != key {
				return "the key " + key + " is lost"
			}
		}
	}
	for i, id := range c.tasks {
		r := c.hb(c.victim, "task", "logs", id, "--timeout", "30s")
		if r.code == 124 || r.out != string(c.sent) && (c.kind.name != "output" || r.err == "") {
			return "the output of task " + strconv.Itoa(i+1) + " is lost or wrong"
		}
	}
	return ""
}

// reported judges a node that does not work or has lost changes, and follows its advice as far as that needs no backup.
func (c *cell) reported(flags ...string) string {
	if silent := c.silent(); silent != "" {
		c.t.Fatalf("it does not work, and %s", silent)
	}
	if c.ended() {
		code := c.victim.Cmd.ProcessState.ExitCode()
		if code != 65 && code != 78 && (code != 74 || c.harm.do != nil) { // a read error may pass
			c.t.Fatalf("it exits %d, after which systemd starts it again and again", code)
		}
		return fmt.Sprint("reported: exit ", code)
	}
	c.halt(c.victim)
	c.start(c.victim)
	if !nettest.Within(30*time.Second, func() bool { return c.silent() == "" }) {
		c.t.Fatalf("after another start %s", c.silent())
	}
	c.halt(c.victim)
	advice := append([]string{"recover", "--yes"}, flags...)
	if len(c.nodes) > 1 {
		advice = append(advice, "--rejoin")
	}
	r := c.victim.run(c.t, advice...)
	if r.code != 0 && strings.Contains(r.err, "hb snapshot restore") {
		return "reported: needs a backup"
	} else if r.code != 0 {
		c.t.Fatalf("hb recover exits %d: %s", r.code, r.err)
	}
	c.start(c.victim)
	c.settle()
	if len(c.nodes) > 1 {
		if lost := c.lost(); lost != "" {
			c.t.Fatalf("after hb recover --rejoin %s", lost)
		}
		return "reported: hb recover --rejoin helps"
	}
	if _, r := c.runTask(); r.code != 0 || r.out != string(c.sent) {
		c.t.Fatalf("after hb recover a task exits %d with %d bytes: %s", r.code, len(r.out), r.err)
	}
	return "reported: hb recover helps"
}
