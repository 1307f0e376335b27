package netutil

import (
	"errors"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
)

// A failingListener returns its errors in turn.
type failingListener struct {
	net.Listener
	errs []error
}

func (l *failingListener) Accept() (net.Conn, error) {
	err := l.errs[0]
	l.errs = l.errs[1:]
	return nil, err
}

func TestAcceptOutlastsErrorsThatMayPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, want := range []error{nil, net.ErrClosed, os.ErrDeadlineExceeded} {
			l := &failingListener{errs: []error{syscall.EMFILE, syscall.ENOBUFS, syscall.EPROTO, want}}
			if _, err := Accept(l); !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
	})
}
