package main

import (
	"context"
	"fmt"
	"time"

	"github.com/vishvananda/netlink"
)

// listToWorker measures the time and the bytes of large lists for a worker that is 150 ms away.
func (b *bench) listToWorker(ctx context.Context) ([]row, error) {
	return b.withSites(ctx, func(ctx context.Context, s *sites) (rows []row, err error) {
		if err := s.startWorker(ctx); err != nil {
			return nil, err
		}
		defer func() { _ = s.worker.kill() }() // it fails only if the worker has ended
		if err := s.worker.host.delay(ctx, 75*time.Millisecond); err != nil {
			return nil, err
		}
		const asList = `ls in/* | "$HB" run --pool far --each - --send {} `
		one, _, err := s.sendToWorker(ctx, 1, `"$HB" run --pool far --send in -- true`)
		if err != nil {
			return nil, err
		}
		for _, lines := range []int{1, 12} {
			took, _, err := s.sendToWorker(ctx, lines, asList+"-- true")
			if err != nil {
				return rows, err
			}
			ratio := took.Seconds() / one.Seconds()
			measured := fmt.Sprintf("%.1f s, one task %.1f s (%.2f ×)", took.Seconds(), one.Seconds(), ratio)
			rows = append(rows, row{fmt.Sprintf("96 MiB as a list of %d, 150 ms away", lines), measured, "≤ 1.2 ×", ratio <= 1.2})
		}
		_, bytes, err := s.sendToWorker(ctx, 12, `cat in/a[a-d] >shared; rm in/a[a-d]; `+asList+"--send shared -- true")
		if err != nil {
			return rows, err
		}
		ratio := float64(bytes) / (96 << 20)
		return append(rows, row{"bytes to the worker, over those that 8 lines with a shared file need", fmt.Sprintf("%.2f ×", ratio), "≤ 1.1 ×", ratio <= 1.1}), nil
	})
}

// sendToWorker divides 96 new MiB among files in the directory in. It returns the time of a command, and the
// bytes that have reached the worker meanwhile.
func (s *sites) sendToWorker(ctx context.Context, files int, command string) (took time.Duration, bytes uint64, err error) {
	prepare := fmt.Sprintf(`rm -rf in; mkdir in; head -c 96M /dev/urandom | split -b %dM - in/; sync in/*; "$HB" run --pool far -- true`, 96/files)
	if _, err := s.shell(ctx, prepare); err != nil {
		return 0, 0, err
	}
	before, err := netlink.LinkByName(s.worker.host.port)
	if err != nil {
		return 0, 0, err
	}
	took, err = s.shell(ctx, command)
	if err != nil {
		return 0, 0, err
	}
	after, err := netlink.LinkByName(s.worker.host.port)
	if err != nil {
		return 0, 0, err
	}
	return took, after.Attrs().Statistics.TxBytes - before.Attrs().Statistics.TxBytes, nil
}
