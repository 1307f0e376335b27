package fetch

import (
	"errors"
	"os"
	"sync/atomic"

	"hb/core/linux/platform"
)

// An openDir is a directory that the arrivals in it share.
type openDir struct {
	*os.Root
	name          string
	device, inode uint64
	users         atomic.Int32
}

// release closes the directory if the caller was its last user. It does nothing if d is nil.
func (d *openDir) release() {
	if d != nil && d.users.Add(-1) == 0 {
		_ = d.Close() // finish syncs it
	}
}

// enter returns a directory below top, which the caller must release. The transfer keeps the last
// one open.
func (x *transfer) enter(name string) (*openDir, error) {
	if x.current == nil || x.current.name != name {
		root, err := x.top.OpenRoot(name)
		if err != nil {
			return nil, err
		}
		info, err := root.Stat(".")
		if err != nil {
			return nil, errors.Join(err, root.Close())
		}
		stat := platform.Stat(info)
		x.current.release()
		x.current = &openDir{Root: root, name: name, device: uint64(stat.Dev), inode: stat.Ino}
		x.current.users.Add(1)
	}
	x.current.users.Add(1)
	return x.current, nil
}
