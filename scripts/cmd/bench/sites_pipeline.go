package main

import (
	"context"
	"fmt"
	"os/exec"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
)

const (
	pipelineRounds   = 3
	pipelineFileSize = 64 << 10
	// smallStage and largeStage are the numbers of files that a stage takes.
	smallStage = 200
	largeStage = 2000
	// pipelineGrowthGoal is for the cost of a large stage over that of a small one.
	pipelineGrowthGoal = 12
	// pipelineBytesGoal is for the bytes on all links over those of the files.
	pipelineBytesGoal = 1.25
)

// firstStage makes $N incompressible files of $SIZE bytes on the members, and writes the list's ID to a file.
const firstStage = `rm -rf out
seq $N | "$HB" submit --each - --fetch 'out/{}' -- sh -c "head -c $SIZE /dev/urandom >out/{}" >id
"$HB" task wait $(cat id)`

// A secondStage is one way to bring the files of firstStage to the commands that read them.
type secondStage struct {
	name    string
	prepare string // runs before the measurement
	command string
}

// A pipelineScene is a kind of second stage. Its first way is --from, and the others stand beside that.
type pipelineScene struct {
	name string
	ways []secondStage
}

// A stageCost is what a second stage has taken.
type stageCost struct{ seconds, bytes float64 }

// pipelineScenes returns the scenes. logins is the argument of parallel's -S, or "" if there is no GNU parallel.
func pipelineScenes(logins string) []pipelineScene {
	const (
		fetch   = `"$HB" fetch $(cat id); `
		readAll = ` -- sh -c 'test $(cat out/* | wc -c) = $0' $((N * SIZE))`
		readOwn = ` test -s out/{}`
	)
	gather := pipelineScene{"one task takes all files", []secondStage{
		{name: "--from", command: `"$HB" run --on $FAR --from $(cat id)` + readAll},
		{name: "hb fetch and --send", command: fetch + `"$HB" run --on $FAR --send out` + readAll},
	}}
	list := pipelineScene{"each line takes its file", []secondStage{
		{name: "--from", command: `seq $N | "$HB" run --each - --from $(cat id):out/{} --` + readOwn},
		{name: "hb fetch and --send", command: fetch + `seq $N | "$HB" run --each - --send out/{} --` + readOwn},
	}}
	if logins != "" {
		// It runs inside the folder, because --cleanup would remove that while another line's file arrives.
		parallel := `export HOME=$PWD PARALLEL_SSH="$RSYNC_RSH"; cd out
			seq $N | parallel --will-cite -S ` + logins + ` --transferfile {} --cleanup test -s {}`
		list.ways = append(list.ways, secondStage{name: "parallel, with the files here", prepare: fetch, command: parallel})
	}
	return []pipelineScene{gather, list}
}

// pipeline measures a stage that takes the files of a list, beside the ways through the caller's machine.
func (b *bench) pipeline(ctx context.Context) ([]row, error) {
	return b.withMembers(ctx, func(ctx context.Context, s *sites) (rows []row, err error) {
		if err := s.prepareNetwork(ctx, 0); err != nil {
			return nil, err
		}
		logins, logOut, err := s.logIn(ctx)
		defer logOut()
		if err != nil {
			return nil, err
		}
		if _, err := exec.LookPath("parallel"); err != nil {
			logins = ""
			rows = append(rows, row{"a stage with GNU parallel", "not measured: no GNU parallel", "", true})
		}
		for _, scene := range pipelineScenes(logins) {
			if !b.parts.MatchString(scene.name) {
				continue
			}
			more, err := scene.play(ctx, s)
			rows = append(rows, more...)
			if err != nil {
				return rows, err
			}
		}
		return rows, nil
	})
}

// play measures all ways of the scene with few files and with many.
func (p pipelineScene) play(ctx context.Context, s *sites) (rows []row, err error) {
	own := map[int]stageCost{}
	for _, files := range []int{smallStage, largeStage} {
		costs, err := p.medianCosts(ctx, s, files)
		if err != nil {
			return rows, err
		}
		own[files] = costs[0]
		for i, cost := range costs {
			ratio := cost.bytes / float64(files*pipelineFileSize)
			r := row{name: fmt.Sprintf("%s, %d files: %s", p.name, files, p.ways[i].name), met: true}
			r.measured = fmt.Sprintf("%.2f s, %.2f × their bytes", cost.seconds, ratio)
			if i == 0 {
				r.goal = fmt.Sprintf("≤ %.2f × their bytes", pipelineBytesGoal)
				r.met = ratio <= pipelineBytesGoal
			}
			rows = append(rows, r)
		}
	}
	slower := own[largeStage].seconds / own[smallStage].seconds
	larger := own[largeStage].bytes / own[smallStage].bytes
	measured := fmt.Sprintf("%.1f × the time, %.1f × the bytes", slower, larger)
	return append(rows, row{p.name + ": ten times the files", measured, fmt.Sprintf("≤ %d ×", pipelineGrowthGoal), max(slower, larger) <= pipelineGrowthGoal}), nil
}

// medianCosts runs the ways by turns, and returns the median cost of each.
func (p pipelineScene) medianCosts(ctx context.Context, s *sites, files int) ([]stageCost, error) {
	seconds := make([][]float64, len(p.ways))
	bytes := make([][]float64, len(p.ways))
	for range pipelineRounds {
		for i, way := range p.ways {
			cost, err := way.run(ctx, s, files)
			if err != nil {
				return nil, err
			}
			seconds[i] = append(seconds[i], cost.seconds)
			bytes[i] = append(bytes[i], cost.bytes)
		}
	}
	var costs []stageCost
	for i := range p.ways {
		costs = append(costs, stageCost{summarizeCosts(seconds[i]).median, summarizeCosts(bytes[i]).median})
	}
	return costs, nil
}

// run measures the stage on new files, of which no member has a copy yet.
func (w secondStage) run(ctx context.Context, s *sites, files int) (stageCost, error) {
	shell := func(command string) (time.Duration, error) {
		took, _, err := s.shellWithin(ctx, networkLimit, fmt.Sprintf("N=%d SIZE=%d; %s", files, pipelineFileSize, command))
		return took, err
	}
	if _, err := shell(firstStage + "\n" + w.prepare); err != nil {
		return stageCost{}, err
	}
	syscall.Sync() // Earlier writes must not count.
	before, err := s.sentBytes()
	if err != nil {
		return stageCost{}, err
	}
	took, err := shell(w.command)
	if err != nil {
		return stageCost{}, err
	}
	after, err := s.sentBytes()
	return stageCost{took.Seconds(), float64(after - before)}, err
}

// sentBytes returns how many bytes all hosts have sent, by the kernel's count at their ports.
func (s *sites) sentBytes() (sum uint64, err error) {
	for _, h := range s.hosts {
		port, err := netlink.LinkByName(h.port)
		if err != nil {
			return 0, err
		}
		sum += port.Attrs().Statistics.RxBytes
	}
	return sum, nil
}
