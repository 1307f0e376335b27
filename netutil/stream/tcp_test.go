package stream

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"testing"

	"hb/netutil/nettest"
)

// A bridge drops frames that are longer than its port takes, and tells nobody.
func TestStreamsGetThroughWhereLongPacketsAreLost(t *testing.T) {
	me, peer, middle := nettest.NewNamespace(t), nettest.NewNamespace(t), nettest.NewNamespace(t)
	nettest.Cable(me, middle, "eth", "10.1.0.1/24", "127.1.2.3/32")
	nettest.Cable(peer, middle, "far", "10.1.0.2/24", "127.1.2.4/32")
	middle.IP("link add br0 type bridge")
	middle.IP("link set eth master br0")
	middle.IP("link set far master br0 mtu 1300")
	middle.IP("link set br0 up")
	var listener net.Listener
	var err error
	peer.Do(func() { listener, err = Listen(netip.MustParseAddrPort("10.1.0.2:7117")) })
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	said := bytes.Repeat([]byte("certificate "), 115) // in one packet of 1420 bytes, if it may
	answered := make(chan error, 1)
	go func() {
		conn, err := listener.Accept()
		if err == nil {
			defer conn.Close()
			_, err = io.CopyN(conn, conn, int64(len(said)))
		}
		answered <- err
	}()
	var conn net.Conn
	me.Do(func() { conn, err = Dial(t.Context(), "10.1.0.2:7117") })
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write(said); err != nil {
		t.Fatal(err)
	}
	echo := make(chan []byte)
	go func() {
		got, _ := io.ReadAll(conn)
		echo <- got
	}()
	if got := nettest.Await(t, echo, "an echo"); !bytes.Equal(got, said) {
		t.Errorf("%d of %d bytes came back", len(got), len(said))
	}
	if err := nettest.Await(t, answered, "the end"); err != nil {
		t.Error(err)
	}
}
