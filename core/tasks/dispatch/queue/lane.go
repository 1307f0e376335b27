package queue

import (
	"slices"

	"hb/core"
	"hb/core/tasks/dispatch/task"
	"hb/core/tasks/estimate"
	"hb/core/wire"
)

// A Lane holds similar tasks of one job, in order.
type Lane struct {
	Key task.Lane

	job     *jobShare
	entries heap[*Entry]
	lent    int  // entries that will return; see Lend
	bySize  bool // the largest lines come first
	mixed   bool // it has had tasks whose lengths are estimated apart
	// leastNeed has the least of each resource that its tasks have needed. needsDiffer says that some have needed more.
	leastNeed   []*wire.Amount
	needsDiffer bool

	age        age
	shortSince core.Instant // as in task.Wait

	// Weigh has set these.
	weighed *Entry
	length  estimate.Length
	rank    int64
}

// Len returns the number of entries.
func (l *Lane) Len() int { return l.entries.len() }

// First returns the first entry. The lane must not be empty.
func (l *Lane) First() *Entry { return l.entries.first() }

// At returns the entry at an index that a method of the lane has returned. The first has index 0.
func (l *Lane) At(i int) *Entry { return l.entries.items[i] }

// Take removes the entry at an index, and returns it.
func (l *Lane) Take(i int) *Entry { return l.entries.remove(i) }

// Lend removes the first entry for the rest of a pass, and returns it. The lane stays until EndLoan.
func (l *Lane) Lend() *Entry {
	l.lent++
	return l.Take(0)
}

// EndLoan undoes one Lend, without returning the entry to the lane.
func (l *Lane) EndLoan() { l.lent-- }

// IsMixed reports whether the lane has had tasks whose lengths are estimated apart.
func (l *Lane) IsMixed() bool { return l.mixed }

func (l *Lane) push(e *Entry) {
	l.mixed = l.mixed || e.Key.Job != l.weighed.Key.Job
	l.noteNeed(e.Spec.Need)
	l.entries.push(e)
}

// Weigh ranks the lane among those of its job, given the expected length of its first task.
func (l *Lane) Weigh(length estimate.Length) {
	e := l.First()
	l.weighed = e
	l.length = length
	l.rank = e.rank
	switch {
	case e.Spec.Weight > 0: // the entry's rank includes that
	case length.Runs == 0: // it may be the longest of all
		l.rank -= int64(MaxLengthWorth)
	default:
		l.rank -= int64(lengthWorth(length.Seconds))
	}
}

// IsWeighed reports whether the lane still begins with the task that Weigh has seen.
func (l *Lane) IsWeighed() bool { return l.weighed.ID == l.First().ID }

// Sample returns the spec of a task that is or was in the lane.
func (l *Lane) Sample() *wire.Spec { return l.weighed.Spec }

// work returns how many seconds all tasks of the lane should take.
func (l *Lane) work() float64 {
	if !l.length.BySize {
		return float64(l.Len()) * l.length.Seconds
	}
	var sizes float64
	for _, e := range l.entries.items {
		sizes += e.Key.Size()
	}
	return sizes / l.weighed.Key.Size() * l.length.Seconds
}

// SortBySize orders the entries by the sizes of their files, or with false by rank.
func (l *Lane) SortBySize(bySize bool) {
	if bySize == l.bySize {
		return
	}
	entries := l.entries.items
	l.bySize = bySize
	l.entries = heap[*Entry]{less: orderOf(bySize)}
	for _, e := range entries {
		l.entries.push(e)
	}
}

func orderOf(bySize bool) func(a, b *Entry) bool {
	if bySize {
		return larger
	}
	return before
}

// ByFiles measures an entry by the size of its files.
func ByFiles(e *Entry) float64 { return float64(e.Payload.Total()) }

// ByNeeds measures an entry by its needs.
func ByNeeds(e *Entry) float64 { return e.needSize }

// Smallest returns the index of the smallest entry that may start. It returns 0 if none is smaller than the first.
func (l *Lane) Smallest(size func(*Entry) float64, mayStart func(*Entry) bool) (best int) {
	entries := l.entries.items
	least := size(entries[0])
	for i, e := range entries {
		s := size(e)
		isBetter := s < least || s == least && best > 0 && before(e, entries[best])
		if isBetter && mayStart(e) {
			best = i
			least = s
		}
	}
	return best
}

// LastLine returns the index of the last line of the first entry's list that may start, or 0 if there is none.
func (l *Lane) LastLine(mayStart func(*Entry) bool) (last int) {
	entries := l.entries.items
	for i, e := range entries {
		if e.N > entries[last].N && e.Parent == entries[0].Parent && mayStart(e) {
			last = i
		}
	}
	return last
}

// LeastNeed returns the least of each resource that the lane's tasks have needed. It reports false if
// they have all needed the same.
func (l *Lane) LeastNeed() ([]*wire.Amount, bool) { return l.leastNeed, l.needsDiffer }

// noteNeed records the needs of a task that comes to the lane. All tasks of a lane need the same resources.
func (l *Lane) noteNeed(need []*wire.Amount) {
	if l.leastNeed == nil {
		l.leastNeed = slices.Clone(need)
	}
	for i, a := range need {
		l.needsDiffer = l.needsDiffer || a.Amount != l.leastNeed[i].Amount
		if a.Amount < l.leastNeed[i].Amount {
			l.leastNeed[i] = a
		}
	}
}

// Split removes the entries behind the first whose needs fit, and returns them. Push puts them into a lane of their own.
func (l *Lane) Split(fits func([]*wire.Amount) bool) (leave []*Entry) {
	var stay []*Entry
	known := map[float64]bool{} // by needSize
	for i, e := range l.entries.items {
		if _, ok := known[e.needSize]; !ok {
			known[e.needSize] = fits(e.Spec.Need)
		}
		if i == 0 || !known[e.needSize] || e.Alarm {
			stay = append(stay, e)
			continue
		}
		e.splits++
		leave = append(leave, e)
	}
	l.entries.items = nil
	l.leastNeed = nil
	l.needsDiffer = false
	for _, e := range stay {
		l.noteNeed(e.Spec.Need)
		l.entries.push(e)
	}
	return leave
}
