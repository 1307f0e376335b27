package taskfiles

import (
	"bytes"
	"context"
	"os"
	"testing"

	"hb/core/control"
	"hb/core/files/blobs"
	"hb/core/node"
	"hb/core/node/tasks"
)

func TestADiskThatOneUserHasFilledTakesTheFilesOfOthers(t *testing.T) {
	const size, forLog = 2000 << 20, 100 << 20
	free := int64(forLog + 20<<20)
	disk := blobs.Disk{
		Space: func(string) (int64, int64, error) { return free, size, nil },
		Write: func(_ *os.File, b []byte, _ int64) error { free -= int64(len(b)); return nil },
		Sync:  func(*os.File) error { return nil },
	}
	m := New(Options{Store: blobs.OpenOn(disk, t.TempDir()), Ended: func() (map[string]bool, error) { return nil, nil }, Ask: func(context.Context, node.Request) <-chan node.Reply {
		replies := make(chan node.Reply, 1)
		replies <- node.Reply{Body: tasks.BlobsView{}}
		return replies
	}})
	file := make([]byte, 4<<20)
	for _, c := range []struct {
		caller control.Caller
		files  int
	}{{control.Caller{Who: "sam"}, 5}, {control.Caller{Who: "sue"}, 4}, {control.Caller{Who: "root", Right: control.Admin}, 8}} {
		kept := 0
		for ; kept < 100; kept++ {
			if _, err := m.KeepFor(c.caller, bytes.NewReader(file), int64(len(file))); err != nil {
				break
			}
		}
		if kept != c.files {
			t.Errorf("%s sent %d files, want %d", c.caller.Who, kept, c.files)
		}
	}
}
