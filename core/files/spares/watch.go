package spares

import (
	"os"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"
)

// watchShare is the part of its user's inotify watches that a Pool may take: a quarter.
const watchShare = 4

// A watcher learns from inotify whether files may have changed. The kernel removes a watch with its
// first event, so a watch that can still be removed has seen none, even if the queue has overflowed.
// The zero value is ready to use.
type watcher struct {
	open sync.Once

	mu     sync.Mutex
	fd     int
	isOpen bool
	left   int // how many more watches it may add
}

// start creates the inotify instance, which most machines never need.
func (w *watcher) start() {
	text, _ := os.ReadFile("/proc/sys/fs/inotify/max_user_watches") // without it, no file is watched
	most, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fd = fd
	w.isOpen = err == nil
	w.left = most / watchShare
}

// add watches the inode at path, under whatever name it is used. It returns 0 if it cannot.
func (w *watcher) add(path string) int {
	const events = unix.IN_MODIFY | unix.IN_ATTRIB | unix.IN_CLOSE_WRITE
	w.open.Do(w.start)
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isOpen || w.left == 0 {
		return 0
	}
	watch, err := unix.InotifyAddWatch(w.fd, path, events|unix.IN_ONESHOT|unix.IN_DONT_FOLLOW)
	if err != nil {
		return 0
	}
	w.left--
	return watch
}

// remove ends a watch, and reports whether it has seen nothing.
func (w *watcher) remove(watch int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isOpen {
		return false
	}
	w.left++
	_, err := unix.InotifyRmWatch(w.fd, uint32(watch))
	return err == nil
}

// drain discards the queued events, which take memory in the kernel.
func (w *watcher) drain() {
	w.mu.Lock()
	defer w.mu.Unlock()
	var events [4096]byte
	for w.isOpen {
		if n, _ := unix.Read(w.fd, events[:]); n < len(events) {
			return
		}
	}
}

// close ends all watches. Later calls of add fail.
func (w *watcher) close() {
	w.open.Do(func() {})
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isOpen {
		_ = unix.Close(w.fd) // nothing was written
	}
	w.isOpen = false
}
