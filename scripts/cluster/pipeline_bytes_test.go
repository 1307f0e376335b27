package cluster

import (
	"fmt"
	"testing"

	"github.com/prometheus/procfs"
)

const (
	passedFileSize = 64 << 10
	// passedOverhead bounds the bytes on all links over those of the files. It leaves 16 KiB for the headers
	// and the log entries of each line, and is exceeded if the files travel through a third machine.
	passedOverhead = 1.25
	// passedGrowth bounds the bytes of ten times the files over those of the fewer.
	passedGrowth = 11
)

// The scripts take the ID of a list from $a, the number of its files from $n, and more flags from $flags.
// Each fails unless all bytes have arrived.
const (
	makeFiles   = `seq $n | hb submit --each - --fetch 'out/{}' -- sh -c "head -c $size /dev/urandom >out/{}"`
	gatherFiles = `hb run $flags --from $a -- sh -c 'test $(cat out/* | wc -c) = $0' $((n * size))`
	takeOwnFile = `seq $n | hb run $flags --each - --from $a:out/{} -- sh -c "test \$(cat out/* | wc -c) = $size" {}`
)

// linkBytes returns how many bytes all machines have sent, by the kernel's count.
func (c *batchCluster) linkBytes() (sum uint64) {
	for _, n := range c.nodes {
		process, err := procfs.NewProc(n.Cmd.Process.Pid)
		if err != nil {
			c.t.Fatal(err)
		}
		devices, err := process.NetDev()
		if err != nil {
			c.t.Fatal(err)
		}
		sum += devices["eth0"].TxBytes
	}
	return sum
}

// bytesOfStage makes new incompressible files on the members, and returns the bytes that a stage which takes them sends over the links.
func (c *batchCluster) bytesOfStage(stage string, files int, onWorker bool) uint64 {
	caller := c.nodes[c.plan.caller]
	worker := batchHostName(batchWorker)
	variables := fmt.Sprintf("export HB_TIMEOUT=10m; n=%d size=%d flags=; ", files, passedFileSize)
	c.must(caller, "drain", worker)
	variables += "a=" + c.script(caller, variables+makeFiles) + "; "
	c.script(caller, variables+"hb task wait $a")
	if onWorker {
		c.must(caller, "resume", worker)
		variables += "flags='--pool spot'; "
	}
	before := c.linkBytes()
	c.script(caller, variables+stage)
	return c.linkBytes() - before
}

// A member has some of the files already, so only the bytes for the worker have a lower bound, and a steady growth.
func TestEachFileOfAStageCrossesALinkAboutOnce(t *testing.T) {
	t.Parallel()
	c := newBatchCluster(t, batchPlan{rate: batchRate})
	for host := range c.nodes {
		c.lan.ip("netns", "exec", c.lan.host(host), "tc", "qdisc", "del", "dev", "eth0", "root")
	}
	for _, scene := range []struct {
		name, stage string
		onWorker    bool
	}{
		{"one task on a member", gatherFiles, false},
		{"one task on the worker", gatherFiles, true},
		{"a list on the members", takeOwnFile, false},
		{"a list on the worker", takeOwnFile, true},
	} {
		sent := map[int]float64{}
		for _, files := range []int{200, 2000} {
			sent[files] = float64(c.bytesOfStage(scene.stage, files, scene.onWorker))
			ratio := sent[files] / float64(files*passedFileSize)
			t.Logf("%s, %d files: %.2f times their bytes", scene.name, files, ratio)
			if ratio > passedOverhead {
				t.Errorf("%s: %d files cost %.2f times their bytes, want at most %.2f", scene.name, files, ratio, passedOverhead)
			}
			if scene.onWorker && ratio < 1 {
				t.Errorf("%s: %d files cost %.2f times their bytes, so the count misses some", scene.name, files, ratio)
			}
		}
		if growth := sent[2000] / sent[200]; scene.onWorker && growth > passedGrowth {
			t.Errorf("%s: 2,000 files cost %.1f times the bytes of 200, want at most %d", scene.name, growth, passedGrowth)
		}
	}
}
