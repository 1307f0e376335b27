package daemon

import (
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"hb/core"
	"hb/core/daemon/workerlink"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/trust/pki"
	"hb/core/wire"
	"hb/netutil/nettest"
	"hb/netutil/stream"
)

// askTunnel asks a doorway for a tunnel as the given worker. It returns the connection, and the
// answer or -1.
func (d *doorway) askTunnel(worker *stream.Guard, to core.NodeID) (net.Conn, int) {
	d.t.Helper()
	g, err := worker.DialAsGuest(d.t.Context(), d.Addr())
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = g.Close() })
	_ = g.SetDeadline(time.Now().Add(nettest.Timeout))
	_, _ = g.Write(binary.BigEndian.AppendUint64([]byte{'t'}, uint64(to))) // the read reports a failure
	var answer [1]byte
	if _, err := io.ReadFull(g, answer[:]); err != nil {
		return g, -1
	}
	return g, int(answer[0])
}

// listenSilently returns the address of a port that accepts connections, and never reads them.
func listenSilently(t *testing.T) netip.AddrPort {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return netip.MustParseAddrPort(l.Addr().String())
}

func TestTunnelsLeadOnlyToMembers(t *testing.T) {
	open := listenSilently(t)
	d := openDoorway(t,
		status.MemberView{ID: 2, Addr: open, Status: core.Alive},
		status.MemberView{ID: 3, Addr: open, Status: core.Left},
		status.MemberView{ID: 4, Addr: open, Status: core.Alive, Pool: "spot"},
	)
	for to, want := range map[core.NodeID]int{2: 0, 3: 1, 4: 1, 5: 1, 0: 1} {
		if _, got := d.askTunnel(d.guard(pki.RoleWorker, 9), to); got != want {
			t.Errorf("a tunnel to %v: got the answer %d, want %d", to, got, want)
		}
	}
	if _, got := d.askTunnel(d.guard(pki.RoleWorker, 8), 2); got != -1 {
		t.Errorf("a forgotten worker gets the answer %d", got)
	}
}

func TestTunnelsAreBoundedAndEndWithTheirWorker(t *testing.T) {
	d := openDoorway(t, status.MemberView{ID: 2, Addr: listenSilently(t), Status: core.Alive})
	worker := d.guard(pki.RoleWorker, 9)
	opened := 0
	for range 100 {
		if _, answer := d.askTunnel(worker, 2); answer == 0 {
			opened++
		}
	}
	if opened != 96 {
		t.Errorf("got %d tunnels, want 96 as in hb-limits(7)", opened)
	}
	u := workerlink.NewUplink(d.env, worker, d.deliver, workerlink.UplinkOptions{})
	u.SendFrame(node.SendFrame{To: d.Addr(), Data: []byte("its own connections are not used up")})
	var frame node.WorkerFrame
	for frame.Data == nil {
		frame, _ = nettest.Await(t, d.events, "a frame").(node.WorkerFrame)
	}
	d.perform(node.DisconnectWorker{Node: 9, Key: frame.Key})
	nettest.Eventually(t, "all tunnels are closed", func() bool { return d.hub.Tunnels() == 0 })
}

func TestAWorkerTalksOnlyToTheMemberThatItWants(t *testing.T) {
	target := openDoorway(t)
	relay := openDoorwayOf(t, target.ca, 3, status.MemberView{ID: 1, Addr: target.Addr(), Status: core.Alive})
	worker := target.guard(pki.RoleWorker, 9)
	g, err := worker.DialAsGuest(t.Context(), target.Addr())
	if err != nil {
		t.Fatal(err)
	}
	_ = g.Close()
	// The target's own address leads to the relay, as behind a balancer.
	for key, want := range map[[32]byte]int{g.Key: http.StatusTeapot, {7}: 0} {
		u := workerlink.NewUplink(target.env, worker, target.deliver, workerlink.UplinkOptions{})
		u.SetContacts(node.SetContacts{Members: []*wire.Contact{{Node: 1, Addr: relay.Addr().String(), SignKey: key[:]}}})
		if got := relay.status(u.Call, "GET /blobs/"+grantedBlob.String()); got != want {
			t.Errorf("with the key %x: got the status %d, want %d", key[:4], got, want)
		}
	}
}
