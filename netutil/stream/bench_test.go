package stream

import (
	"context"
	"net"
	"testing"
)

func BenchmarkHandshake(b *testing.B) {
	a := newAuthority(b)
	server, client := a.guard(b, 1), a.guard(b, 2)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _, _ = server.accept(context.Background(), conn, false, nil)
			_ = conn.Close()
		}
	}()
	for b.Loop() {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			b.Fatal(err)
		}
		if _, _, err := client.dial(context.Background(), conn, client.protocol); err != nil {
			b.Fatal(err)
		}
		_ = conn.Close()
	}
}

// BenchmarkFlush is a small frame from the loop to the kernel.
func BenchmarkFlush(b *testing.B) {
	a := newAuthority(b)
	for name, guards := range map[string][2]*Guard{"plain": {}, "tls": {a.guard(b, 1), a.guard(b, 2)}} {
		b.Run(name, func(b *testing.B) {
			s := serveGuarded(b, Incoming{Guard: guards[0], Deliver: func(a Arrival) bool { a.Done(); return true }})
			p, _ := guardedPool(b, guards[1])
			frame := make([]byte, 300)
			for b.Loop() {
				p.Queue(s.at, PeerKey{}, frame)
				p.Flush()
			}
		})
	}
}
