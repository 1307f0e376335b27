package history

import (
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
)

func TestAQuietMonthKeepsEveryNightlyRun(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED by -short: a month of retention is NOT tested in this run")
	}
	month(t, 2*time.Hour, 3000)
}

// BenchmarkMonth fails like the test, with a minutely schedule and batches of the largest size.
func BenchmarkMonth(b *testing.B) {
	for b.Loop() {
		early, late := month(b, time.Minute, ledger.MaxItems)
		b.ReportMetric(early, "MiB-first-week")
		b.ReportMetric(late, "MiB-later")
	}
}

// month plays 31 days with a frequent and a nightly schedule, a batch each week, and a restart
// every third day. The batches print more than the disk has room for. It returns the largest heap
// at the end of a day, in MiB, of the first week and of the others.
func month(t testing.TB, every time.Duration, lines uint32) (early, late float64) {
	const room = 2 << 30
	m := newMember(t)
	m.schedule("frequent")
	m.schedule("nightly")
	var nights []core.TaskID
	for d := range 31 {
		midnight := m.now
		nights = append(nights, m.fire("nightly", 10<<20))
		if d%7 == 0 {
			m.run(batch(lines), 3*room/2/int64(lines))
		}
		for at := every; at < day; at += every {
			m.now = max(m.now, midnight+int64(at))
			m.fire("frequent", 4096)
			if at%(6*time.Hour) == 0 {
				m.sweep(room, false)
			}
		}
		m.now = midnight + int64(day-time.Second)
		m.sweep(room, false)
		for night, id := range nights {
			if want := d-night < 14; m.has(id) != want || (m.task(id) != nil) != want {
				t.Fatalf("at the end of day %d, the run of night %d has its output: %t, and the record %v", d, night, m.has(id), m.task(id))
			}
		}
		if d%3 == 2 {
			m.restart()
		}
		m.check(m.db.Flush())
		if heap := m.heap(); d < 7 {
			early = max(early, heap)
		} else {
			late = max(late, heap)
		}
		m.now = midnight + int64(day)
	}
	if late > early+2 {
		t.Errorf("the heap grows from %.1f MiB in the first week to %.1f", early, late)
	}
	return early, late
}

// heap returns the MiB that are in use, without those of the imagined disk.
func (m *member) heap() float64 {
	var stats runtime.MemStats
	m.outputs = slices.Clone(m.outputs)
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc-uint64(cap(m.outputs))*uint64(reflect.TypeFor[Output]().Size())) / (1 << 20)
}
