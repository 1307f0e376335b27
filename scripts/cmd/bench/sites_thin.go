package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os/exec"
	"sync/atomic"
	"time"
)

// A thinScene is a command that moves about $K KiB across the cable.
type thinScene struct{ name, command string }

func thinScenes() []thinScene {
	const eightFiles = ` --array 1-8 --fetch o -- sh -c "head -c $((K / 8))K /dev/urandom >o"`
	return []thinScene{
		{"send", `head -c ${K}K /dev/urandom >f; "$HB" run --on $FAR --send f -- true`},
		{"gather", `"$HB" run --on $FAR` + eightFiles},
		{"outputs", `"$HB" run --on $FAR --array 1-16 -- sh -c "head -c $((K * 3 / 64))K /dev/urandom | base64"`},
		{"results", `"$HB" run --pool far` + eightFiles},
	}
}

// cableTime is how long the data of a scene takes to cross the cable once, at its full rate.
const cableTime = 15 * time.Second

// A crossing holds the measurements of the slow link during one command. It has no count of bytes,
// because a worker's results cross in both directions, in shares that differ from run to run.
type crossing struct {
	queue time.Duration // the longest
	took  time.Duration // the whole command
	lost  bool          // the far member has lost its address
}

func (c crossing) String() string {
	text := fmt.Sprintf("took %.1f s, queue %.2f s", c.took.Seconds(), c.queue.Seconds())
	if c.lost {
		text += ", address lost"
	}
	return text
}

// row judges a crossing by its time and its queue.
func (c crossing) row(name string) row {
	met := c.took <= cableTime+cableTime/5 && c.queue <= 400*time.Millisecond
	return row{name, c.String(), "≤ 18 s, queue ≤ 0.4 s", met}
}

// thinLink measures transfers through a slow router with a queue of 1,000 packets, behind which a
// member holds a shared address.
func (b *bench) thinLink(ctx context.Context) ([]row, error) {
	return b.withSites(ctx, func(ctx context.Context, s *sites) (rows []row, err error) {
		if err := s.startWorker(ctx); err != nil {
			return nil, err
		}
		defer func() { _ = s.worker.kill() }() // it fails only if the worker has ended
		if err := s.onEachHost("link set eth0 gso_max_segs 2\n"); err != nil {
			return nil, err
		}
		rows, err = b.playThinScenes(ctx, s)
		if err == nil && b.parts.MatchString("ssh") {
			var c crossing
			c, err = s.cross(ctx, 5, `$SSH head -c ${K}K /dev/urandom`)
			rows = append(rows, row{"ssh at 5 Mbit/s", c.String(), "", true})
		}
		if err != nil || !b.parts.MatchString("share") {
			return rows, err
		}
		for _, queue := range []string{"250kb", "1500kb"} {
			share, err := s.shareBesideDownload(ctx, queue)
			if err != nil {
				return rows, err
			}
			name := "hb's share of 10 Mbit/s beside one download, with a queue of " + queue
			rows = append(rows, row{name, fmt.Sprintf("%.0f %%", 100*share), "≥ 25 %", share >= 0.25})
		}
		return rows, nil
	})
}

func (b *bench) playThinScenes(ctx context.Context, s *sites) (rows []row, err error) {
	lost := 0
	for _, scene := range thinScenes() {
		if !b.parts.MatchString(scene.name) {
			continue
		}
		for _, mbit := range []int{1, 2, 5, 10} {
			c, err := s.cross(ctx, mbit, scene.command)
			if err != nil {
				return rows, err
			}
			if c.lost {
				lost++
			}
			rows = append(rows, c.row(fmt.Sprintf("%s at %d Mbit/s", scene.name, mbit)))
		}
	}
	if len(rows) == 0 {
		return nil, nil
	}
	return append(rows, row{"scenes in which the address is lost", fmt.Sprintf("%d of %d", lost, len(rows)), "0", lost == 0}), nil
}

// shape waits for a whole cluster, and then limits both directions of the cable until undo is called.
func (s *sites) shape(ctx context.Context, mbit int, queue string) (undo func() error, err error) {
	if err := await(ctx, trialPoll, "the cluster to recover", func() bool { return s.recovered(ctx) }); err != nil {
		return nil, err
	}
	if _, err := s.shell(ctx, `"$HB" leader --is-self || "$HB" leader transfer `+s.near.name+`; "$HB" run --pool far -- true`); err != nil {
		return nil, err
	}
	onBothEnds := func(command string) error {
		_, err := script{}.run(ctx, s.work, "for end in cable0 cable1; do "+command+" || exit; done")
		return err
	}
	undo = func() error { return onBothEnds("tc qdisc del dev $end root") }
	return undo, onBothEnds(fmt.Sprintf("tc qdisc add dev $end root tbf rate %dmbit burst 16kb limit %s", mbit, queue))
}

// cross runs a command whose data needs cableTime to cross the cable.
func (s *sites) cross(ctx context.Context, mbit int, command string) (c crossing, err error) {
	undo, err := s.shape(ctx, mbit, "1500kb")
	if err != nil {
		return c, err
	}
	holders, err := s.startHolders(ctx, s.far)
	defer stopHolders(holders)
	defer func() { err = errors.Join(err, undo()) }()
	if err != nil {
		return c, err
	}
	rate := float64(mbit) * 125e3
	removals := s.shared.removals.Load()
	began := time.Now()
	done := s.begin(ctx, cableTime.Seconds()*rate, command)
	for {
		backlog, err := cableBacklog(ctx)
		if err != nil {
			return c, err
		}
		c.queue = max(c.queue, time.Duration(backlog/rate*float64(time.Second)))
		select {
		case err := <-done:
			c.took = time.Since(began)
			c.lost = s.shared.removals.Load() > removals
			return c, err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// begin starts the command of a scene for so many bytes, in a new directory.
func (s *sites) begin(ctx context.Context, bytes float64, command string) <-chan error {
	done := make(chan error, 1)
	go func() {
		_, err := s.shell(ctx, fmt.Sprintf(`cd "$(mktemp -dp .)"; K=%.0f; %s`, bytes/1024, command))
		done <- err
	}()
	return done
}

// cableBacklog returns the bytes that wait for the cable, in the direction that has more.
func cableBacklog(ctx context.Context) (backlog float64, err error) {
	out, err := exec.CommandContext(ctx, "tc", "-s", "-j", "qdisc").Output()
	if err != nil {
		return 0, err
	}
	var queues []struct {
		Kind    string
		Backlog float64
	}
	err = json.Unmarshal(out, &queues)
	for _, q := range queues {
		if q.Kind == "tbf" {
			backlog = max(backlog, q.Backlog)
		}
	}
	return backlog, err
}

// shareBesideDownload returns the part of all payload that a fetch gets beside a plain TCP connection,
// which has begun two seconds before.
func (s *sites) shareBesideDownload(ctx context.Context, queue string) (share float64, err error) {
	const size = 16 << 20
	undo, err := s.shape(ctx, 10, queue)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, undo()) }()
	var foreign byteCounter
	stop, err := download(ctx, s.worker.host, s.near.host, &foreign)
	if err != nil {
		return 0, err
	}
	defer stop()
	if err := sleep(ctx, 2*time.Second); err != nil {
		return 0, err
	}
	foreign.Store(0)
	err = <-s.begin(ctx, size, `"$HB" run --on $FAR --fetch o -- sh -c "head -c ${K}K /dev/urandom >o"`)
	return size / float64(size+foreign.Load()), err
}

// A byteCounter counts the bytes that are written to it.
type byteCounter struct{ atomic.Int64 }

// Write implements io.Writer.
func (c *byteCounter) Write(b []byte) (int, error) {
	c.Add(int64(len(b)))
	return len(b), nil
}

// download sends bytes from one host to w on another, until stop is called.
func download(ctx context.Context, from, to *host, w io.Writer) (stop func(), err error) {
	var listener net.Listener
	err = from.within(func() (err error) {
		listener, err = net.Listen("tcp", from.addr+":0")
		return err
	})
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }() // its connection stays
	receiver, err := to.dial(ctx, "tcp", listener.Addr().String())
	if err != nil {
		return nil, err
	}
	sender, err := listener.Accept()
	if err != nil {
		return nil, errors.Join(err, receiver.Close())
	}
	// Both copies end with the error that stop causes.
	go func() { _, _ = io.Copy(sender, rand.NewChaCha8([32]byte{})) }()
	go func() { _, _ = io.Copy(w, receiver) }()
	return func() { _ = errors.Join(receiver.Close(), sender.Close()) }, nil
}
