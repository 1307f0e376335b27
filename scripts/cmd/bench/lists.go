package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"
)

const (
	listSlots  = 2 // of each member
	listFiles  = 40
	listRounds = 5
	// listBound is the least time in which each list can end.
	listBound = 8 * time.Second
)

// A listScene is a kind of list whose lines each send a file.
type listScene struct {
	name      string
	slowness  []int // of each member, the fastest first
	unrelated bool  // the work has nothing to do with the size
	goal      float64
}

// unequalFiles measures how near to the lower bound lists of unequal files end.
func (b *bench) unequalFiles(ctx context.Context) (rows []row, err error) {
	for _, scene := range []listScene{
		{name: "work proportional to size, like members", slowness: []int{1, 1, 1}, goal: 1.05},
		{name: "the same on unequal members", slowness: []int{1, 2, 4}, goal: 1.15},
		{name: "work unrelated to size", slowness: []int{1, 1, 1}, unrelated: true},
	} {
		if !b.parts.MatchString(scene.name) {
			continue
		}
		ratios, err := b.playLists(ctx, scene, b.hb, listWithHB, listWithParallel)
		if err != nil {
			return rows, err
		}
		r := row{name: scene.name, measured: fmt.Sprintf("%.2f × the bound, parallel %.2f ×", ratios[0], ratios[1]), met: true}
		if scene.unrelated && b.beside() != "" {
			older, err := b.playLists(ctx, scene, b.beside(), listWithHB)
			if err != nil {
				return rows, err
			}
			scene.goal = older[0]
		}
		if scene.goal > 0 {
			r.goal = fmt.Sprintf("≤ %.2f ×", scene.goal)
			r.met = ratios[0] <= scene.goal
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// These commands run $JOB for each file of the directory. The first line of a file has its milliseconds.
const (
	listWithHB       = `ls | "$HB" run --each - --send {} -- sh -c "$JOB" sh {}`
	listWithParallel = `ls | parallel --plain --jobs $((3 * SLOTS)) 'HB_NODE=n$((({%} - 1) / SLOTS + 1)) sh -c "$JOB" sh {}'`
	// listOfEquals shows hb the speeds of the members.
	listOfEquals = `echo 200 >equal; "$HB" run --array 1-60 --send equal -- sh -c "$JOB" sh equal; rm equal`
)

// playLists returns for each command the median of its times over the lower bound.
func (b *bench) playLists(ctx context.Context, scene listScene, program string, commands ...string) (ratios []float64, err error) {
	nodes, end, err := b.clusterOf(len(scene.slowness), func(i *instance) {
		i.hb = program
		i.flags = []string{"--slots", fmt.Sprint(listSlots)}
	})
	if err != nil {
		return nil, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(b.dir, "list")
	if err != nil {
		return nil, err
	}
	job := `read ms <"$1"; `
	for i, slowness := range scene.slowness {
		job += fmt.Sprintf("n%d=%d; ", i+1, slowness)
	}
	job += `exec sleep $((ms * $HB_NODE))e-3`
	run := func(command string) error {
		cmd := exec.CommandContext(ctx, "sh", "-ec", command)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "HB="+program, "HB_SOCKET="+nodes[0].socket(), "JOB="+job, fmt.Sprint("SLOTS=", listSlots))
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command, err, out)
		}
		return nil
	}
	if err := run(listOfEquals); err != nil {
		return nil, err
	}
	for _, command := range commands {
		var times []time.Duration
		for seed := range uint64(listRounds) {
			if err := scene.writeFiles(dir, seed); err != nil {
				return nil, err
			}
			began := time.Now()
			if err := run(command); err != nil {
				return nil, err
			}
			times = append(times, time.Since(began))
		}
		ratios = append(ratios, quantile(times, 0.5).Seconds()/listBound.Seconds())
	}
	return ratios, nil
}

// writeFiles writes files of log-normal sizes, whose work has the lower bound listBound.
func (s listScene) writeFiles(dir string, seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 1))
	var sizes, work [listFiles]float64
	for i := range sizes {
		sizes[i] = math.Exp(random.NormFloat64())
		work[i] = sizes[i]
		if s.unrelated {
			work[i] = math.Exp(random.NormFloat64() / 2)
		}
	}
	scale := float64(listBound.Milliseconds()) / s.bound(work[:])
	for i, size := range sizes {
		contents := append(fmt.Appendf(nil, "%.0f\n", work[i]*scale), make([]byte, int(size*50e3))...)
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("%03d", i)), contents, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// bound returns a time before which no schedule ends: the k longest tasks can use only the k fastest slots.
func (s listScene) bound(work []float64) (bound float64) {
	longest := slices.Sorted(slices.Values(work))
	slices.Reverse(longest)
	var sum, speed float64
	for k, w := range longest {
		if member := k / listSlots; member < len(s.slowness) {
			speed += 1 / float64(s.slowness[member])
		}
		sum += w
		bound = max(bound, sum/speed)
	}
	return bound
}
