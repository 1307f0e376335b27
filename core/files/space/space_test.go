package space

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTwoWritersDoNotCountOnTheSameSpace(t *testing.T) {
	usage := Usage{Total: Amount{2000 << 20, 2000}, Free: Amount{400 << 20, 102}}
	budget := Budget{usage: func(string) (Usage, error) { return usage, nil }}
	a, b := budget.Begin(""), budget.Begin("")
	for i, step := range []struct {
		who  *Reservation
		need Amount
		want string
	}{
		{a, Amount{300 << 20, 1}, ""},
		{b, Amount{1, 1}, "400 MiB are free, of which 100 are reserved"},
		{a, Amount{0, 2}, ""},
		{b, Amount{1, 1}, "102 inodes are free"},
		{a, Amount{}, ""},
		{b, Amount{300 << 20, 2}, ""},
	} {
		if err := step.who.Next(step.need); (err == nil) != (step.want == "") || err != nil && !strings.Contains(err.Error(), step.want) {
			t.Errorf("step %d: got %v, want %q", i, err, step.want)
		}
	}
}

func TestAFileSystemWithoutInodesHasRoom(t *testing.T) {
	if err := (Usage{Total: Amount{Bytes: 100}, Free: Amount{Bytes: 50}}).Check(Amount{1, 1}); err != nil {
		t.Error(err)
	}
}

func TestResultsTakeATenthOrLeaveAFifthFree(t *testing.T) {
	for _, c := range []struct{ size, free, used, room int64 }{
		{1000 << 20, 900 << 20, 0, 700 << 20},         // an empty disk
		{1000 << 20, 150 << 20, 500 << 20, 450 << 20}, // they give way until a fifth is free
		{1000 << 20, 150 << 20, 120 << 20, 100 << 20}, // or until they have their tenth
		{1000 << 20, 200 << 20, 10 << 20, 60 << 20},   // 15 % stay free
		{1000 << 20, 100 << 20, 80 << 20, 30 << 20},
		{1000 << 20, 10 << 20, 20 << 20, 0},      // others have filled it
		{4000 << 30, 20 << 30, 1 << 30, 9 << 30}, // but no more than 12 GiB
	} {
		u := Usage{Total: Amount{Bytes: c.size}, Free: Amount{Bytes: c.free}}
		if got := u.Room(Amount{Bytes: c.used}).Bytes; got != c.room {
			t.Errorf("%d free, %d used: room for %d, not %d", c.free, c.used, got, c.room)
		}
	}
}

func TestOddAnswersOfStatfs(t *testing.T) {
	const all = ^uint64(0)
	for name, c := range map[string]struct {
		st          unix.Statfs_t
		total, free Amount
	}{
		"ext4":         {unix.Statfs_t{Bsize: 4096, Frsize: 4096, Blocks: 1000, Bavail: 500, Files: 100, Ffree: 60}, Amount{4096000, 100}, Amount{2048000, 60}},
		"large writes": {unix.Statfs_t{Bsize: 1 << 20, Frsize: 512, Blocks: 1000, Bavail: 500}, Amount{512000, 0}, Amount{256000, Unlimited}},
		"CephFS":       {unix.Statfs_t{Bsize: 4096, Blocks: 1000, Bavail: 500, Files: 7, Ffree: all}, Amount{4096000, 0}, Amount{2048000, Unlimited}},
		"invented":     {unix.Statfs_t{Bsize: 4096, Blocks: 1000, Bavail: 2000, Files: 1000, Ffree: 1000}, Amount{4096000, 0}, Amount{4096000, Unlimited}},
		"ramfs":        {unix.Statfs_t{Bsize: 4096}, Amount{}, Amount{Unlimited, Unlimited}},
		"overflow":     {unix.Statfs_t{Bsize: 4096, Blocks: all, Bavail: all / 2, Files: all, Ffree: all - 9}, Amount{Unlimited, Unlimited}, Amount{Unlimited, Unlimited}},
	} {
		u := usageOf(&c.st, true)
		if u.Total != c.total || u.Free != c.free {
			t.Errorf("%s: got %+v", name, u)
		}
		if room := u.Room(Amount{1, 1}); u.Check(Amount{1, 1}) != nil || room.Bytes < 1 || room.Inodes < 1 {
			t.Errorf("%s has no room: %+v", name, room)
		}
	}
}
