package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// delay makes the host's cable take a time in each direction, until ctx ends and cuts it. The
// packets pass through this process, because not every kernel has netem.
func (h *host) delay(ctx context.Context, oneWay time.Duration) error {
	return h.delayBy(ctx, func() time.Duration { return oneWay })
}

// delayBy is delay for a time that varies. Packets keep their order.
func (h *host) delayBy(ctx context.Context, oneWay func() time.Duration) error {
	near, err := openTap(ctx, h.port+"near")
	if err != nil {
		return err
	}
	far, err := openTap(ctx, h.port+"far")
	if err != nil {
		return err
	}
	go forwardLate(near, far, oneWay)
	go forwardLate(far, near, oneWay)
	shared := h.bridge
	h.bridge = h.port + "br"
	return ip(fmt.Sprintf("link add %[2]s up type bridge\nlink set %[1]sfar master %[2]s up\nlink set %[1]snear master %[3]s up\nlink set %[1]s master %[2]s\n",
		h.port, h.bridge, shared))
}

// openTap creates a tap device, which lasts until ctx ends.
func openTap(ctx context.Context, name string) (*os.File, error) {
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("/dev/net/tun: %w", err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(fmt.Errorf("creating %s: %w", name, err), unix.Close(fd))
	}
	// Packets of up to 64 KiB pass whole, or this process would be the bottleneck of a fast link.
	if err := unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4); err != nil {
		return nil, errors.Join(fmt.Errorf("setting up %s: %w", name, err), unix.Close(fd))
	}
	tap := os.NewFile(uintptr(fd), name)
	context.AfterFunc(ctx, func() { _ = tap.Close() })
	return tap, nil
}

// forwardLate copies packets in order, each after a delay, until from is closed.
func forwardLate(from, to *os.File, delay func() time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	cable := make(chan packet, 4096)
	defer close(cable)
	go func() {
		for p := range cable {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // an error is packet loss
		}
	}()
	data := make([]byte, 128<<10)
	for {
		n, err := from.Read(data)
		if err != nil {
			return
		}
		cable <- packet{bytes.Clone(data[:n]), time.Now().Add(delay())}
	}
}
