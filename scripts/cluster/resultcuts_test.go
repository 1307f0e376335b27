package cluster

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/netutil/nettest"
)

var (
	resultCuts    = flag.Int("resultcuts", 6, "how many rounds TestNoDamagedResultIsDelivered has")
	resultCutSeed = flag.Uint64("resultcuts-seed", 1, "the seed of TestNoDamagedResultIsDelivered")
)

// resultWriters are commands that leave files, given a number in $1. Each runs beside the sent
// file "input", and writes the same bytes every time.
func resultWriters() []string {
	return []string{
		`seq "$1" >result`,
		`dir=$(printf 'Entw\374rfe'); mkdir "$dir"; seq "$1" >"$dir/result"`,
		`echo "$1" | dd of=input conv=notrunc status=none`,
		`seq "$1" >early; sync early .; seq "$1" >late`,
		`mkdir parts; seq 400 | while read -r n; do echo "$n $1" >"parts/$n"; done`,
		`yes "$1" | head -c 9000000 >large; echo done >report`,
		`truncate -s 3M image; echo "$1" >>image`,
	}
}

// A writtenResult is a task that has succeeded, and the files that its command leaves when it runs without hb.
type writtenResult struct {
	id, script string
	want       map[string]string
}

// A resultTrial is a node on a disk of its own, and the counts of what its fetches have done.
type resultTrial struct {
	*cluster
	node   *node
	disk   *volume
	random *rand.Rand

	delivered, refusedDamaged, refusedIntact int
}

// filesBelow returns the contents of the regular files below a directory, by their relative paths.
func filesBelow(t testing.TB, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir)] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// run runs each of resultWriters as a task, in a random order, and waits until all have succeeded.
func (r *resultTrial) run() (results []writtenResult) {
	var commands []*exec.Cmd
	writers := resultWriters()
	for _, i := range r.random.Perm(len(writers)) {
		argv := []string{"sh", "-ec", writers[i], "sh", strconv.Itoa(1 + r.random.IntN(50_000))}
		sent := r.t.TempDir()
		local := exec.Command(argv[0], argv[1:]...)
		local.Dir = r.t.TempDir()
		for _, dir := range []string{sent, local.Dir} {
			if err := os.WriteFile(filepath.Join(dir, "input"), []byte(strings.Repeat("input\n", 2000)), 0o644); err != nil {
				r.t.Fatal(err)
			}
		}
		if out, err := local.CombinedOutput(); err != nil {
			r.t.Fatalf("%s: %v: %s", writers[i], err, out)
		}
		results = append(results, writtenResult{script: writers[i], want: filesBelow(r.t, local.Dir)})
		submit := exec.Command(binary(r.t), append([]string{"--socket", r.node.Socket, "submit", "--send", "input", "--"}, argv...)...)
		submit.Dir = sent
		commands = append(commands, submit)
	}
	wait := []string{"task", "wait", "--timeout", "120s"}
	for i, submit := range commands {
		got := output(r.t, submit)
		if got.code != 0 {
			r.t.Fatalf("hb submit exits %d: %s", got.code, got.err)
		}
		results[i].id = strings.TrimSpace(got.out)
		wait = append(wait, results[i].id)
	}
	r.must(r.node, wait...)
	return results
}

// fetch fetches all files of a task into a new directory, and returns them.
func (r *resultTrial) fetch(id string, flags ...string) (map[string]string, result) {
	cmd := exec.Command(binary(r.t), append([]string{"--socket", r.node.Socket, "fetch", id, "."}, flags...)...)
	cmd.Dir = r.t.TempDir()
	got := output(r.t, cmd)
	files := filesBelow(r.t, cmd.Dir)
	if err := os.RemoveAll(cmd.Dir); err != nil {
		r.t.Fatal(err)
	}
	return files, got
}

// dirOf returns the directory of a task's last attempt.
func (r *resultTrial) dirOf(id string) string {
	var task struct {
		Attempts []struct{ Fence string }
	}
	r.json(r.node, &task, "task", "show", id)
	return filepath.Join(r.node.Data(), "work", task.Attempts[len(task.Attempts)-1].Fence)
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// judge fetches a result, and reports whether hb has delivered it. Only a result that may have been
// damaged may be refused, and --force must then deliver what the disk has.
func (r *resultTrial) judge(w writtenResult, mayBeDamaged bool) bool {
	r.must(r.node, "task", "wait", "--timeout", "120s", w.id) // if its end was lost, it runs again
	files, got := r.fetch(w.id)
	switch {
	case got.code == 0 && !maps.Equal(files, w.want):
		r.t.Errorf("%s: hb fetch exits 0, and delivers wrong files", w.script)
		return false
	case got.code == 0:
		r.delivered++
		return true
	case mayBeDamaged && strings.Contains(got.err, "no longer kept") && isMissing(r.dirOf(w.id)):
		r.refusedDamaged++ // not even the directory had reached the disk
		return false
	case !mayBeDamaged || !strings.Contains(got.err, "damaged") || len(files) > 0:
		r.t.Errorf("%s: hb fetch exits %d with %d files: %s", w.script, got.code, len(files), got.err)
		return false
	}
	left := filesBelow(r.t, r.dirOf(w.id))
	if maps.Equal(left, w.want) {
		r.refusedIntact++
	} else {
		r.refusedDamaged++
	}
	if files, got = r.fetch(w.id, "--force"); got.code == 0 || !maps.Equal(files, left) {
		r.t.Errorf("%s: hb fetch --force exits %d with %d files, want a failure and the %d on the disk: %s", w.script, got.code, len(files), len(left), got.err)
	}
	return false
}

// cutPower cuts the power of the node and its disk, and mounts what is left.
func (r *resultTrial) cutPower() {
	r.disk.cut()
	r.kill(r.node)
	r.disk.remount()
}

// allMarked reports whether the directory of each attempt has one of the marks of package synced.
func (r *resultTrial) allMarked() bool {
	manifests, _ := filepath.Glob(filepath.Join(r.node.Data(), "work", "*.sent"))
	for _, path := range manifests {
		if marks, _ := filepath.Glob(strings.TrimSuffix(path, "sent") + "*synced"); len(marks) == 0 {
			return false
		}
	}
	return true
}

// interrupt stops the node in the way of a round. It reports whether results may be refused afterwards.
func (r *resultTrial) interrupt(round int) (mayBeDamaged bool) {
	pause := time.Duration(r.random.Int64N(int64(4 * time.Second)))
	switch round % 12 {
	case 0: // at once, when the most is at stake
		r.cutPower()
		return true
	case 1: // a reboot in good order
		if err := r.node.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
			r.t.Fatal(err)
		}
		if err := r.node.Wait(); err != nil {
			r.t.Errorf("the stopped node has ended with %v", err)
		}
		r.node.Cmd = nil
		r.disk.remount()
	case 2: // the node and its runner process are killed, and the machine stays up
		r.kill(r.node)
		r.disk.evict()
	case 3: // long after the end
		nettest.Eventually(r.t, "all results are marked", r.allMarked)
		r.must(r.node, "run", "--", "sync", filepath.Join(r.node.Data(), "work")) // the marks themselves
		r.cutPower()
	default:
		<-time.After(pause)
		r.cutPower()
		return true
	}
	return false
}

func TestNoDamagedResultIsDelivered(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := loopback(t, 1)
	r := &resultTrial{cluster: c, node: c.nodes[0], random: rand.New(rand.NewPCG(*resultCutSeed, 0))}
	r.disk = newVolume(t, c, r.node, r.node.Dir, "1G")
	c.startAll()
	c.recovered()
	var earlier []writtenResult
	wasDelivered := map[string]bool{}
	for round := 0; round < *resultCuts && !t.Failed(); round++ {
		results := r.run()
		mayBeDamaged := r.interrupt(round)
		c.start(r.node)
		c.recovered()
		for _, w := range results {
			wasDelivered[w.id] = r.judge(w, mayBeDamaged)
		}
		// A second interruption must not make damaged files pass for whole ones.
		for _, w := range earlier {
			again := *r // the counts are those of the first fetch
			again.judge(w, mayBeDamaged || !wasDelivered[w.id])
			c.must(r.node, "task", "delete", w.id)
		}
		earlier = results
	}
	fmt.Printf("result cuts: %d rounds with seed %d: %d results delivered whole, %d damaged ones refused, %d intact ones refused\n",
		*resultCuts, *resultCutSeed, r.delivered, r.refusedDamaged, r.refusedIntact)
}
