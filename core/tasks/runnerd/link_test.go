package runnerd

import (
	"net"
	"os"
	"testing"
)

func TestARunnerThatDoesNotAnswerIsKnownByItsPID(t *testing.T) {
	dir := t.TempDir()
	var listener net.Listener
	err := inDir(dir, socketName, func(path string) (err error) {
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
