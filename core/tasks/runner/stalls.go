package runner

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"hb/core"
	"hb/core/wire"
)

// This file decides what becomes of an attempt whose files do not fit on the disk.

// stalls holds the jobs whose attempts find no room on this machine, by jobOf.
type stalls map[string]*stall

// A stall is a period in which no attempt of a job has found room.
type stall struct {
	since, last core.Instant // its first and its latest refusal
	// isCrowded is wire.Grant.Crowded of the latest refused attempt, and wasCrowded that of the one before.
	// The first attempt after the other tasks have ended must not fail: it makes the node delete their files.
	isCrowded, wasCrowded bool
}

// jobOf returns a key that the elements of one task share.
func jobOf(s *wire.Spec) string {
	blobs := string(s.GetFiles().GetId()) + "\x00" + string(s.GetInput().GetId()) + "\x00" + string(s.GetItems().GetId())
	return strings.Join([]string{s.GetBy(), s.GetName(), blobs}, "\x00")
}

// overdue reports whether an attempt's job has found no room for too long.
func (s stalls) overdue(now core.Instant, a *attempt) bool {
	if len(s) == 0 {
		return false
	}
	job := s[jobOf(a.spec)]
	return job != nil && now.Sub(job.last) < core.DiskStall && now.Sub(job.since) >= job.limit()
}

// limit returns how long a stall may last.
func (s *stall) limit() time.Duration {
	if s.isCrowded || s.wasCrowded {
		return core.CrowdedDiskStall
	}
	return core.DiskStall
}

// refuse records that an attempt has found no room, and returns its job's stall.
func (s stalls) refuse(now core.Instant, a *attempt) *stall {
	maps.DeleteFunc(s, func(_ string, job *stall) bool { return now.Sub(job.last) >= core.DiskStall })
	key := jobOf(a.spec)
	if s[key] == nil {
		s[key] = &stall{since: now}
	}
	job := s[key]
	job.last = now
	job.wasCrowded = job.isCrowded
	job.isCrowded = a.crowded
	return job
}

// end records that an attempt has found room.
func (s stalls) end(a *attempt) {
	if len(s) > 0 {
		delete(s, jobOf(a.spec))
	}
}

// lackedRoom gives back an attempt whose files do not fit, or fails it if that has lasted too long and
// the leader knows of no other machine that may have room.
func (m *Machine) lackedRoom(now core.Instant, a *attempt, shortage string) {
	limit := core.FormatDuration(m.stalls.refuse(now, a).limit())
	if m.stalls.overdue(now, a) && !a.roomElsewhere {
		a.fetching = false
		why := fmt.Sprintf("its files have not fit on this member for %s: %s", limit, shortage)
		m.end(now, a, &wire.Result{Exit: int32(core.CodeTaskLost), Error: why})
		return
	}
	why := "its files do not fit on this member: " + shortage
	if !a.roomElsewhere && !a.isExec() {
		why += "; it fails after at most " + limit + " without room"
	}
	a.lacksRoom = true
	m.withdraw(a, why)
}
