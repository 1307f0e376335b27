package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
)

// outputOnSlowLink has 32 tasks print 1 MB each on the holder of an address. The leader reads that
// through a link of 10 Mbit/s, which the holder's renewals take, too.
func (b *bench) outputOnSlowLink(ctx context.Context, hosts []*host) ([]row, error) {
	const lines = 32 * 13_158 // of 77 bytes
	l := &lane{cast: cast{sceneOutput, "hb"}}
	err := l.setUp(ctx, b, hosts)
	defer l.end()
	if err != nil {
		return nil, err
	}
	lead, others, err := l.roles(ctx)
	if err != nil {
		return nil, err
	}
	runner := others[0]
	if err := l.restartWithSlots(ctx, runner, 32); err != nil {
		return nil, err
	}
	holders, err := l.startHolders(ctx, runner)
	defer stopHolders(holders)
	if err != nil {
		return nil, err
	}
	shape := exec.CommandContext(ctx, "tc", "qdisc", "add", "dev", lead.host.port, "root", "tbf", "rate", "10mbit", "burst", "64kb", "latency", "50ms")
	if out, err := shape.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("tc: %w: %s", err, out)
	}
	out, err := l.words(ctx, lead, "run", "--socket", lead.socket(), "--on", runner.name, "--array", "1-32", "--", "sh", "-c", "head -c 750000 /dev/urandom | base64")
	if err != nil {
		return nil, err
	}
	if got := bytes.Count([]byte(out), []byte("\n")); got != lines {
		return nil, fmt.Errorf("%d lines of output, want %d", got, lines)
	}
	traffic, err := shapedBytes(ctx, lead.host.port)
	if err != nil {
		return nil, err
	}
	drops := l.shared.removals.Load()
	return []row{
		{fmt.Sprintf("traffic for %.0f MB of output at 10 Mbit/s", float64(len(out))/1e6), fmt.Sprintf("%.1f MB", traffic/1e6), "≤ 38 MB", traffic <= 38e6},
		{"… times that the address was lost", fmt.Sprint(drops), "0", drops == 0},
	}, nil
}

func (l *lane) restartWithSlots(ctx context.Context, i *instance, slots int) error {
	text, err := os.ReadFile(i.config)
	if err != nil {
		return err
	}
	text = bytes.Replace(text, []byte("\n[node]\n"), fmt.Appendf(nil, "\n[node]\nslots = %d\n", slots), 1)
	if err := errors.Join(os.WriteFile(i.config, text, 0o644), i.kill(), i.start()); err != nil {
		return err
	}
	return i.await(ctx, trialPoll, "return", func() bool { return l.recovered(ctx) })
}

// shapedBytes returns how many bytes have passed the queue of a device, with all headers.
func shapedBytes(ctx context.Context, device string) (float64, error) {
	out, err := exec.CommandContext(ctx, "tc", "-s", "-j", "qdisc", "show", "dev", device).Output()
	if err != nil {
		return 0, err
	}
	var queues []struct{ Bytes float64 }
	if json.Unmarshal(out, &queues) != nil || len(queues) == 0 || queues[0].Bytes == 0 {
		return 0, fmt.Errorf("tc reports no traffic: %s", out)
	}
	return queues[0].Bytes, nil
}
