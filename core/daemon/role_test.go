package daemon

import (
	"bufio"
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/config"
	"hb/core/daemon/identity"
	"hb/core/daemon/service"
	"hb/core/daemon/service/servicetest"
	"hb/core/daemon/transport"
	"hb/core/daemon/workerlink"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/node/workers"
	"hb/core/trust/pki"
	"hb/netutil/stream"
)

// A doorway is a member's real network in front of a fake node. The log has the member 2, and a
// grant with the blob grantedBlob for the worker 9.
type doorway struct {
	memberNetwork
	t      *testing.T
	ca     *servicetest.CA
	env    service.Env
	events <-chan node.Event
}

var grantedBlob = blobs.ID{7}

func openDoorway(t *testing.T, members ...status.MemberView) *doorway {
	return openDoorwayOf(t, servicetest.NewCA(t, core.ClusterID{1}), 1, members...)
}

func openDoorwayOf(t *testing.T, ca *servicetest.CA, id core.NodeID, members ...status.MemberView) *doorway {
	d := &doorway{t: t, ca: ca}
	d.env, d.events = servicetest.NewEnv(t, func(q node.Request) any {
		if _, ok := q.(status.GetMembers); ok {
			return status.MembersView{Members: members}
		}
		if a, ok := q.(workers.Admit); ok && a.Peer.ID == 9 {
			return workers.Admission{Pool: "spot"}
		} else if ok {
			return workers.Admission{Refusal: []byte("forgotten")}
		}
		if upload, ok := q.(workers.CheckResults); ok && upload.Worker == 9 && upload.Fence == 7 {
			return nil
		}
		caller, _ := q.(node.CheckCaller)
		if blob, _ := q.(workers.CheckBlob); caller.Peer == 2 || blob.Worker == 9 && bytes.Equal(blob.Blob, grantedBlob[:]) {
			return nil
		}
		return core.Faultf(core.CodeDenied, "no")
	})
	d.hub = workerlink.NewHub(d.env, d.deliver)
	conf := config.New()
	conf.Discover.Beacons, conf.Node.Data = false, t.TempDir()
	var fault *core.Fault
	d.Network, fault = transport.Open(d.env, transport.Options{
		Config: *conf, Bind: addresses("127.0.0.1:0"), Guard: d.guard(pki.RoleMember, id), Seeds: transport.NewSeeds(d.env, conf.Node.Data, nil),
		ServeWorker: d.hub.Serve, Offer: d.env.Tell, Deliver: d.deliver,
	})
	if fault != nil {
		t.Fatal(fault)
	}
	t.Cleanup(func() { d.Close(0) })
	all := http.NewServeMux()
	all.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
	d.Start(all)
	return d
}

func (d *doorway) deliver(ev node.Event, done func()) bool {
	if done != nil {
		done()
	}
	return d.env.Tell(ev)
}

func (d *doorway) guard(role pki.Role, id core.NodeID) *stream.Guard {
	g := identity.New(d.ca.Issue(role, id, core.ClusterID{1}, time.Now())).Guard()
	g.Calls = pki.ProtoCall
	return g
}

// status returns the status of a request, or 0. StatusTeapot is that of the handler for members.
func (d *doorway) status(dial func(context.Context, netip.AddrPort) (net.Conn, error), request string) int {
	conn, err := dial(d.t.Context(), d.Addr())
	if err != nil {
		return 0
	}
	defer conn.Close()
	_, _ = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: member\r\n\r\n", request) // the read reports a failure
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	return r.StatusCode
}

func TestRolesPassOnlyTheirOwnProtocols(t *testing.T) {
	d := openDoorway(t)
	for name, c := range map[string]struct {
		dial func(context.Context, netip.AddrPort) (net.Conn, error)
		want int
	}{
		"a member":                         {d.guard(pki.RoleMember, 2).Call, http.StatusTeapot},
		"a certificate that the log lacks": {d.guard(pki.RoleMember, 3).Call, http.StatusForbidden},
		"a worker as a member":             {d.guard(pki.RoleWorker, 2).Call, 0},
		"a member as a worker":             {workerlink.NewUplink(d.env, d.guard(pki.RoleMember, 9), d.deliver, workerlink.UplinkOptions{}).Call, 0},
	} {
		if got := d.status(c.dial, "GET /history/0/9"); got != c.want {
			t.Errorf("%s: status %d, want %d", name, got, c.want)
		}
	}
	own := d.ca.Issue(pki.RoleWorker, 9, core.ClusterID{1}, time.Now())
	if _, err := own.TLS().Leaf.Verify(x509.VerifyOptions{Roots: own.Pool()}); err == nil {
		t.Error("a worker's certificate is valid for a server")
	}
}

func TestRolesLeaveAWorkerOnlyItsBlobs(t *testing.T) {
	d := openDoorway(t)
	u, own := workerlink.NewUplink(d.env, d.guard(pki.RoleWorker, 9), d.deliver, workerlink.UplinkOptions{}), "/blobs/"+grantedBlob.String()
	listed := []string{own, own + "/0", own + "/index", own + "/0/parts"}
	for _, path := range append([]string{
		"/", "/history/0/9", "/left/1", "/dial-back", "/blobs/" + blobs.ID{8}.String(), "/blobs/" + blobs.ID{8}.String() + "/0",
		own + "/keep", own + "/fetch", own + "/from", own + "/new-route", own + "/../../history/0/9", own + "/..%2f..%2fleft%2f1",
	}, listed...) {
		for _, method := range []string{"GET", "POST", "CONNECT"} {
			if got := d.status(u.Call, method+" "+path); (got == http.StatusTeapot) != (method == "GET" && slices.Contains(listed, path)) {
				t.Errorf("%s %s: status %d", method, path, got)
			}
		}
	}
}

func TestRolesLetAWorkerUploadOnlyItsResults(t *testing.T) {
	d := openDoorway(t)
	u := workerlink.NewUplink(d.env, d.guard(pki.RoleWorker, 9), d.deliver, workerlink.UplinkOptions{})
	task := "?task=" + core.TaskID{1}.String()
	for _, path := range []string{"/results/7", "/results/8", "/results/7/../../copies/7", "/copies/7", "/copies", "/fetching"} {
		for _, method := range []string{"GET", "PUT", "POST"} {
			if got := d.status(u.Call, method+" "+path+task); (got == http.StatusTeapot) != (method+path == "PUT/results/7") {
				t.Errorf("%s %s: status %d", method, path, got)
			}
		}
	}
}

func TestRolesAForgottenWorkerOnlyReadsItsRefusal(t *testing.T) {
	d := openDoorway(t)
	u := workerlink.NewUplink(d.env, d.guard(pki.RoleWorker, 8), d.deliver, workerlink.UplinkOptions{})
	u.SendFrame(node.SendFrame{To: d.Addr(), Data: []byte("hello")})
	ev := servicetest.AwaitEvent[node.Event](t, d.events)
	if f, ok := ev.(node.Frame); !ok || string(f.Data) != "forgotten" {
		t.Fatalf("got %+v, want the refusal", ev)
	}
	servicetest.AwaitEvent[node.StreamLost](t, d.events)
	if got := d.status(u.Call, "GET /blobs/"+grantedBlob.String()); got != 0 {
		t.Errorf("got the status %d, want a closed connection", got)
	}
}

func TestRolesAWorkersConnectionEndsWithItsRightsOrAHugeFrame(t *testing.T) {
	d := openDoorway(t)
	u := workerlink.NewUplink(d.env, d.guard(pki.RoleWorker, 9), d.deliver, workerlink.UplinkOptions{})
	u.SendFrame(node.SendFrame{To: d.Addr(), Key: [32]byte{1}, Data: []byte("for another member")})
	if ev, lost := servicetest.AwaitEvent[node.Event](t, d.events).(node.StreamLost); !lost {
		t.Fatalf("a frame for another key causes %v", ev)
	}
	u.SendFrame(node.SendFrame{To: d.Addr(), Data: []byte("hello")})
	f := servicetest.AwaitEvent[node.WorkerFrame](t, d.events)
	d.perform(node.SendToWorker{Node: 9, Data: []byte("for another key")})
	d.perform(node.SendToWorker{Node: 9, Key: f.Key, Data: []byte("bye")})
	d.perform(node.DisconnectWorker{Node: 9, Key: f.Key})
	if back := servicetest.AwaitEvent[node.Frame](t, d.events); string(f.Data) != "hello" || string(back.Data) != "bye" {
		t.Errorf("the member got %q, the worker %q", f.Data, back.Data)
	}
	servicetest.AwaitEvent[node.StreamLost](t, d.events)
	u.SendFrame(node.SendFrame{To: d.Addr(), Data: make([]byte, 1<<20)})
	if ev, lost := servicetest.AwaitEvent[node.Event](t, d.events).(node.StreamLost); !lost {
		t.Errorf("a frame of 1 MiB does not end the connection: %v", ev)
	}
}
