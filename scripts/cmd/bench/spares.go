package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"
)

const (
	sharedLines = 600
	sharedSize  = 20 << 20
	folderFiles = 200
	// sharedGoal is how many more bytes a list may write with the shared files than without them.
	sharedGoal = 500 << 20
)

// A sharedScene is a kind of list whose lines all get the same files.
type sharedScene struct {
	name   string
	submit string // a command up to its --send of the shared files, for $LINES lines
	shared string
	job    string // the command of each line
	full   bool   // it also has goals for the processor time, and for ten times the lines
}

// A listCost is what all nodes and runners have spent on a list.
type listCost struct {
	written   int64
	cpu, took time.Duration
}

// sharedFiles measures what files cost that all lines of a list get.
func (b *bench) sharedFiles(ctx context.Context) (rows []row, err error) {
	const withOwn = `seq $LINES | "$HB" run --each - --send {}`
	dir, err := os.MkdirTemp(b.dir, "spares")
	if err != nil {
		return nil, err
	}
	if err := writeSharedFiles(dir); err != nil {
		return nil, err
	}
	for _, scene := range []sharedScene{
		{name: "the README's batch", submit: withOwn + " --fetch {}.gz", shared: "model", job: "gzip {}", full: true},
		{name: "a file of 20 MiB", submit: withOwn, shared: "model", job: "true"},
		{name: "a folder of 200 files", submit: withOwn, shared: "folder", job: "true"},
		{name: "a list without files of its own", submit: `seq $LINES | "$HB" run --each -`, shared: "model", job: "true"},
		{name: "an array", submit: `"$HB" run --array 1-$LINES`, shared: "model", job: "true"},
		{name: "a tiny file", submit: withOwn, shared: "tiny", job: "true"},
	} {
		if !b.parts.MatchString(scene.name) {
			continue
		}
		more, err := b.playShared(ctx, dir, scene)
		rows = append(rows, more...)
		if err != nil {
			return rows, err
		}
	}
	return rows, nil
}

// playShared compares a scene's list with and without its shared files.
func (b *bench) playShared(ctx context.Context, dir string, scene sharedScene) ([]row, error) {
	with, without, err := b.compareShared(ctx, dir, scene, sharedLines)
	if err != nil {
		return nil, err
	}
	extra := with.written - without.written
	ratio := with.cpu.Seconds() / without.cpu.Seconds()
	rows := []row{
		{scene.name + ": more bytes written", fmt.Sprintf("%d MiB", extra>>20), fmt.Sprintf("≤ %d MiB", sharedGoal>>20), extra <= sharedGoal},
		{scene.name + ": processor time", fmt.Sprintf("%s, %.2f × that without", short(with.cpu), ratio), "", true},
		{scene.name + ": time", fmt.Sprintf("%s (without: %s)", short(with.took), short(without.took)), "", true},
	}
	if !scene.full {
		return rows, nil
	}
	rows[1].goal = "≤ 2 ×"
	rows[1].met = ratio <= 2
	with, without, err = b.compareShared(ctx, dir, scene, 10*sharedLines)
	if err != nil {
		return rows, err
	}
	growth := float64(with.written-without.written) / float64(extra)
	return append(rows, row{scene.name + ": ten times the lines", fmt.Sprintf("%.2f × the bytes", growth), "≤ 1.5 ×", growth <= 1.5}), nil
}

func (b *bench) compareShared(ctx context.Context, dir string, scene sharedScene, lines int) (with, without listCost, err error) {
	without, err = b.costOfList(ctx, dir, scene.submit+" -- "+scene.job, lines)
	if err != nil {
		return with, without, err
	}
	with, err = b.costOfList(ctx, dir, scene.submit+" --send "+scene.shared+" -- "+scene.job, lines)
	return with, without, err
}

// costOfList runs a list on a new cluster of three members, and returns what the nodes and runners have spent on it.
func (b *bench) costOfList(ctx context.Context, dir, command string, lines int) (cost listCost, err error) {
	nodes, end, err := b.clusterOf(3, func(i *instance) { i.flags = []string{"--slots", fmt.Sprint(listSlots)} })
	if err != nil {
		return cost, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return cost, err
	}
	before, err := spentBy(nodes)
	if err != nil {
		return cost, err
	}
	shell := script{env: []string{"HB=" + b.hb, "HB_SOCKET=" + nodes[0].socket(), fmt.Sprint("LINES=", lines)}}
	began := time.Now()
	if _, err := shell.run(ctx, dir, command); err != nil {
		return cost, err
	}
	took := time.Since(began)
	after, err := spentBy(nodes)
	if err != nil {
		return cost, err
	}
	_, err = shell.run(ctx, dir, "rm -f *.gz")
	return listCost{after.written - before.written, after.cpu - before.cpu, took}, err
}

// spentBy returns what nodes and their runners have spent so far. The bytes are those of all
// calls that write, to files and to sockets, because tmpfs has no other count.
func spentBy(nodes []*instance) (sum listCost, err error) {
	for _, i := range nodes {
		sum.cpu += taken(i)
		for _, pid := range i.withChildren() {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
			if err != nil {
				return sum, err
			}
			var read, written int64
			if _, err := fmt.Sscanf(string(text), "rchar: %d\nwchar: %d", &read, &written); err != nil {
				return sum, err
			}
			sum.written += written
		}
	}
	return sum, nil
}

// writeSharedFiles writes the shared files of all scenes, and a small file for each line.
func writeSharedFiles(dir string) error {
	if err := os.Mkdir(filepath.Join(dir, "folder"), 0o755); err != nil {
		return err
	}
	sizes := map[string]int{"model": sharedSize, "tiny": 100}
	for n := range folderFiles {
		sizes[fmt.Sprint("folder/", n)] = sharedSize / folderFiles
	}
	for n := range 10 * sharedLines {
		sizes[strconv.Itoa(n+1)] = 1000
	}
	random := rand.NewChaCha8([32]byte{})
	for name, size := range sizes { // in any order
		contents := make([]byte, size)
		if _, err := io.ReadFull(random, contents); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), contents, 0o644); err != nil {
			return err
		}
	}
	return nil
}
