package backlog

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// A model is a queue whose frames are known one by one.
type model struct {
	tracker      Tracker
	now          time.Time
	frames       []modelFrame
	acknowledged uint64
}

type modelFrame struct {
	id     uint64
	left   int
	queued time.Time
}

func (m *model) sample() Sample {
	s := Sample{Acknowledged: m.acknowledged}
	for _, f := range m.frames {
		s.Waiting += f.left
	}
	return s
}

func (m *model) offer(id uint64, size int) (waits, slow bool) {
	waits, slow = m.tracker.Offer(m.now, id, size, m.sample)
	if !waits {
		m.tracker.Add(size)
		m.frames = append(m.frames, modelFrame{id, size, m.now})
	}
	return waits, slow
}

// pass lets time pass, in which the peer acknowledges so many bytes.
func (m *model) pass(d time.Duration, bytes int) {
	m.now = m.now.Add(d)
	for bytes > 0 && len(m.frames) > 0 {
		n := min(bytes, m.frames[0].left)
		bytes -= n
		m.acknowledged += uint64(n)
		m.frames[0].left -= n
		if m.frames[0].left == 0 {
			m.frames = m.frames[1:]
		}
	}
}

func TestACopyIsDroppedExactlyWhileAnotherWaits(t *testing.T) {
	luck := rand.New(rand.NewPCG(1, 2))
	m := &model{now: time.Unix(1, 0)}
	dropped := 0
	for range 20_000 {
		m.pass(ackDelay+time.Duration(luck.Int64N(int64(time.Second))), luck.IntN(1200))
		id := luck.Uint64N(12)
		want := id != 0 && slices.ContainsFunc(m.frames, func(f modelFrame) bool { return f.id == id })
		if got, _ := m.offer(id, 1+luck.IntN(2000)); got != want {
			t.Fatalf("frame %d waits: got %t, want %t, with the queue %v", id, got, want, m.frames)
		}
		if want {
			dropped++
		}
	}
	if dropped < 1000 || len(m.tracker.frames) > 12 {
		t.Errorf("dropped %d copies and kept %d IDs, want at least 1000 and at most 12", dropped, len(m.tracker.frames))
	}
}

func TestACopyPassesIfTheFirstMayOnlyLackItsAcknowledgement(t *testing.T) {
	m := &model{now: time.Unix(1, 0)}
	m.offer(1, 100)
	m.pass(ackDelay/2, 0)
	if waits, _ := m.offer(1, 100); waits {
		t.Error("the copy is dropped")
	}
}

func TestOnlyAQueueThatLagsAndAdvancesIsSlow(t *testing.T) {
	for bytesPerSecond, want := range map[int]bool{0: false, 100: true, 100_000: false} {
		m := &model{now: time.Unix(1, 0)}
		got := false
		for id := range uint64(5) {
			_, slow := m.offer(1+id, 1000)
			got = got || slow
			m.pass(time.Second, bytesPerSecond)
		}
		if got != want {
			t.Errorf("at %d bytes a second: slow is %t, want %t", bytesPerSecond, got, want)
		}
	}
}

func TestTheIDsOfSentFramesAreForgotten(t *testing.T) {
	m := &model{now: time.Unix(1, 0)}
	for id := range uint64(10_000) {
		m.offer(1+id, 100)
		m.pass(10*time.Millisecond, 100)
	}
	if n := len(m.tracker.frames); n > 100 {
		t.Errorf("%d IDs are kept, want at most 100", n)
	}
}
