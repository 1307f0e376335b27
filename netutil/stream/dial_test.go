package stream

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"testing"
	"time"
)

func TestADialThatHasNotBegunHasNotWaited(t *testing.T) {
	if connected, waited := new(dialer).progress(); connected || waited != 0 {
		t.Errorf("progress() = %v, %v; want false, 0", connected, waited)
	}
}

func TestADialHasSucceededBeforeItsGoroutineKnows(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	var first dialer
	conn, err := first.dial(t.Context(), netip.MustParseAddrPort(l.Addr().String()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	starved := dialer{socket: first.socket, began: time.Now().Add(-time.Minute)}
	if connected, waited := starved.progress(); !connected || waited != 0 {
		t.Errorf("progress() = %v, %v; want true, 0", connected, waited)
	}
}

func TestAnUnansweredDialWaitsAndTimesOut(t *testing.T) {
	t.Parallel()
	to := walled(t)
	var d dialer
	ended := make(chan error, 1)
	go func() {
		_, err := d.dial(t.Context(), to)
		ended <- err
	}()
	for longest := time.Duration(0); ; {
		select {
		case err := <-ended:
			if !errors.Is(err, os.ErrDeadlineExceeded) || longest == 0 {
				t.Errorf("dial ended with %v after a wait of %v, want a timeout", err, longest)
			}
			return
		case <-time.After(pollEvery):
			connected, waited := d.progress()
			if connected {
				t.Fatal("progress reports a connection")
			}
			longest = max(longest, waited)
		}
	}
}
