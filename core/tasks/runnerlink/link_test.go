package runnerlink

import (
	"net"
	"os"
	"testing"

	"hb/core/wire"
	"hb/netutil"
)

func TestARunnerThatDoesNotAnswerIsKnownByItsPID(t *testing.T) {
	dir := t.TempDir()
	var listener net.Listener
	err := inDir(dir, SocketName, func(path string) (err error) {
		listener, err = net.Listen("unix", path)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_ = conn.Close()
		}
	}()
	if _, hello, err := Dial(dir, ""); err == nil || hello.GetPid() != int64(os.Getpid()) {
		t.Errorf("Dial = %v, %v; want this process and an error", hello, err)
	}
}

func TestAFailedWriteKeepsWhatThePeerSent(t *testing.T) {
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	conn, err := net.DialUnix("unix", nil, listener.Addr().(*net.UnixAddr))
	if err != nil {
		t.Fatal(err)
	}
	link := New(conn)
	defer link.Abort()
	accepted, err := listener.AcceptUnix()
	if err != nil {
		t.Fatal(err)
	}
	peer := New(accepted)
	peer.Send(&wire.FromRunner{Body: &wire.FromRunner_Hello{Hello: Hello("last", 0)}})
	peer.Close()

	link.Send(&wire.ToRunner{})
	<-link.written
	if got, err := netutil.PeerOf(conn); err != nil || int(got.PID) != os.Getpid() {
		t.Errorf("PeerOf = %+v, %v; want this process", got, err)
	}
	var m wire.FromRunner
	if err := link.Receive(&m); err != nil || m.GetHello().GetBuild() != "last" {
		t.Errorf("Receive = %v, %v; want the peer's last message", &m, err)
	}
	if err := link.Receive(&m); err == nil {
		t.Error("Receive succeeded after the peer's last message")
	}
}
