package proc

import (
	"bytes"
	"reflect"
	"syscall"
	"testing"
)

func TestASetupKeepsWordsThatAreNotUTF8(t *testing.T) {
	want := setup{Path: "/bin/\xff", Args: []string{"caf\xe9", ""}, Env: []string{"A=\x80"}, OwnGroup: true, Deadline: 1<<62 + 1, Ignored: []syscall.Signal{syscall.SIGHUP}}
	var pipe bytes.Buffer
	if err := want.write(&pipe); err != nil {
		t.Fatal(err)
	}
	var got setup
	if err := got.read(&pipe); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
