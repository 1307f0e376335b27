package main

import (
	"context"
	"fmt"
	"time"
)

// farLink measures 96 MiB on their way from and to a member that is 80 ms away. The times of ssh
// and rsync include their login.
func (b *bench) farLink(ctx context.Context) ([]row, error) {
	return b.withSites(ctx, func(ctx context.Context, s *sites) (rows []row, err error) {
		if err := s.far.host.delay(ctx, 40*time.Millisecond); err != nil {
			return nil, err
		}
		took, err := s.medians(ctx,
			`"$HB" run --on $FAR --no-truncate -- cat "$PWD/data" >copy`,
			`$SSH cat "$PWD/data" >copy`,
			`"$HB" run --on $FAR --send data -- test -s data; ln data copy`, // hb checks each piece
			`$SSH "cat >$PWD/copy" <data`,
			`rsync -a data "$FAR_HOST:$PWD/copy"`,
		)
		if err != nil {
			return nil, err
		}
		besideSSH := func(name string, own, ssh time.Duration) row {
			return row{name, fmt.Sprintf("%.2f s (%.2f ×)", own.Seconds(), own.Seconds()/ssh.Seconds()), "≤ 1 × ssh", own <= ssh}
		}
		return []row{
			besideSSH("96 MiB of output, 80 ms away", took[0], took[1]),
			within("  ssh", took[1], 0),
			besideSSH("96 MiB with --send, 80 ms away", took[2], took[3]),
			within("  ssh", took[3], 0),
			within("  rsync -a", took[4], 0),
		}, nil
	})
}

// medians times commands by turns, each of which copies the file data to the file copy.
func (s *sites) medians(ctx context.Context, commands ...string) (medians []time.Duration, err error) {
	const rounds = 3
	times := make([][]time.Duration, len(commands))
	for range rounds {
		if _, err := s.shell(ctx, `head -c 96M /dev/urandom >data; chmod 644 data; sync data; "$HB" run --on $FAR -- true`); err != nil {
			return nil, err
		}
		for i, command := range commands {
			took, err := s.shell(ctx, command)
			if err != nil {
				return nil, err
			}
			if _, err := s.shell(ctx, "cmp data copy >&2; rm copy"); err != nil {
				return nil, err
			}
			times[i] = append(times[i], took)
		}
	}
	for _, all := range times {
		medians = append(medians, quantile(all, 0.5))
	}
	return medians, nil
}
