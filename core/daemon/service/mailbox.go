package service

import "sync"

// Mailbox is an unbounded queue from the loop, which must not block, to one goroutine.
type Mailbox[T any] struct {
	mu     sync.Mutex
	items  []T
	closed bool
	wake   chan struct{}
}

// NewMailbox returns an empty mailbox.
func NewMailbox[T any]() *Mailbox[T] { return &Mailbox[T]{wake: make(chan struct{}, 1)} }

// Put adds an item, unless the mailbox is closed, and returns how many are queued.
func (m *Mailbox[T]) Put(item T) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.items = append(m.items, item)
		m.signal()
	}
	return len(m.items)
}

// Len returns how many items are queued.
func (m *Mailbox[T]) Len() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.items)
}

// Close stops accepting items. Those that are queued can still be taken.
func (m *Mailbox[T]) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	m.signal()
}

func (m *Mailbox[T]) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// Take waits for items and returns all of them. It returns false if the mailbox is closed and
// empty, or stop is closed.
func (m *Mailbox[T]) Take(stop <-chan struct{}) ([]T, bool) {
	for {
		if items, closed := m.drain(); len(items) > 0 || closed {
			return items, len(items) > 0
		}
		select {
		case <-m.wake:
		case <-stop:
			return nil, false
		}
	}
}

func (m *Mailbox[T]) drain() (items []T, closed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	items, m.items = m.items, nil
	return items, m.closed
}
