package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"hb/core/client"
)

// A state of stateBytes is filled and then overwritten, by commands of commandBytes.
const stateBytes, commandBytes, stateWrites = 15_000_000, 50_000, 2 * stateBytes / commandBytes

// A window is a state machine that keeps its last stateBytes of commands.
type window struct{ data []byte }

func (w *window) Apply(command []byte) []byte {
	w.data = append(w.data[max(0, len(w.data)+len(command)-stateBytes):], command...)
	return nil
}

func (w *window) Snapshot() ([]byte, error) { return w.data, nil }

func (w *window) Restore(snapshot []byte) error {
	w.data = snapshot
	return nil
}

// programs returns the hb that is measured, and the one beside it, if any.
func (b *bench) programs() []string {
	if b.beside() == "" {
		return []string{b.hb}
	}
	return []string{b.hb, b.beside()}
}

// replicaMemory measures what large states cost three voters.
func (b *bench) replicaMemory(ctx context.Context) ([]row, error) {
	rows := []row{{name: "peak RSS of a voter, a state of 15 MB"}, {name: "  more when twelve replicas start"}, {name: "peak RSS of a voter, four such states"}}
	for n, hb := range b.programs() {
		one, more, err := b.memoryOf(ctx, hb, 1, 12)
		if err != nil {
			return nil, err
		}
		four, _, err := b.memoryOf(ctx, hb, 4, 0)
		if err != nil {
			return nil, err
		}
		for i, mib := range []float64{one, more, four} {
			goal := []float64{128, 50, 300}[i]
			if n == 0 {
				rows[i] = row{rows[i].name, fmt.Sprintf("%.0f MiB", mib), fmt.Sprintf("≤ %.0f MiB", goal), mib <= goal}
			} else {
				rows[i].measured += fmt.Sprintf("; the other hb %.0f MiB", mib)
			}
		}
	}
	return rows, nil
}

// memoryOf returns the highest peak among the voters while some states are written at once, and by
// how much one voter then grows while some replicas start at once. Both are in MiB.
func (b *bench) memoryOf(ctx context.Context, hb string, states, starts int) (peak, more float64, err error) {
	nodes, end, err := b.clusterOf(3, func(i *instance) { i.hb = hb })
	if err != nil {
		return 0, 0, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return 0, 0, err
	}
	first := nodes[0]
	if err := atOnce(states, func(n int) error { return writeWindow(ctx, first, n, stateWrites) }); err != nil {
		return 0, 0, err
	}
	for _, i := range nodes {
		peak = max(peak, i.peakRSS())
	}
	// This lowers the peak to the present size.
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", first.process.Process.Pid), []byte("5"), 0); err != nil {
		return 0, 0, err
	}
	before := first.peakRSS()
	err = atOnce(starts, func(int) error { return writeWindow(ctx, first, 0, 0) })
	return peak, max(0, first.peakRSS()-before), err
}

// writeWindow starts a replica of the nth state, proposes some commands and stores a checkpoint.
func writeWindow(ctx context.Context, i *instance, n, commands int) error {
	r, err := client.New(i.socket()).ReplicateWith(ctx, fmt.Sprint("window", n), &window{}, client.ReplicaOptions{Warn: func(error) {}})
	if err != nil {
		return err
	}
	defer r.Close()
	for range commands {
		if _, err := r.Propose(ctx, make([]byte, commandBytes)); err != nil {
			return err
		}
	}
	return r.Checkpoint(ctx)
}

func atOnce(count int, do func(n int) error) error {
	errs := make([]error, count)
	var all sync.WaitGroup
	for n := range count {
		all.Go(func() { errs[n] = do(n) })
	}
	all.Wait()
	return errors.Join(errs...)
}
