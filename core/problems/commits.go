package problems

import (
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
)

// commits reports a cluster that has a leader, but cannot write. Heartbeats and reads need no disk,
// so the leader stays.
func (j *judge) commits() {
	s := j.Status
	if s.Leader.ID == nil || s.Health == "no-quorum" {
		return
	}
	var blocked []string
	writing := len(s.Voters)
	for _, m := range j.Members {
		if !slices.ContainsFunc(s.Voters, func(v api.Named) bool { return text(v.ID) == m.ID }) {
			continue
		}
		if j.cannotWrite(&m) {
			blocked = append(blocked, m.Name)
			writing--
		} else if text(m.Agreed) == "down" || m.Status == "dead" {
			writing--
		}
	}
	var p *problem
	switch {
	case len(blocked) > 0 && 2*writing <= len(s.Voters):
		p = j.add("no-commit", "", "no majority can write to the log").because("the disk takes no writes on %s", hostlist.Some(blocked))
	case s.Uncommitted > 0:
		waited := time.Duration(s.Uncommitted * float64(time.Second)).Round(time.Second)
		p = j.add("no-commit", "", "no majority can write to the log").because("a change has waited for %s", core.FormatDuration(waited))
	default:
		return
	}
	p.follows("disk-full")
}

// cannotWrite reports whether a member says that its disk is full, is read-only or hangs.
func (j *judge) cannotWrite(m *api.Member) bool {
	if m.Self {
		return takesNoWrites(j.Status.Unfit)
	}
	return takesNoWrites(j.Obstacles[m.ID])
}

// takesNoWrites reports whether a member's obstacle is its disk. Members of all versions give their
// obstacle only in words.
func takesNoWrites(why string) bool {
	return strings.HasPrefix(why, "the disk of ") || strings.HasPrefix(why, "the file system of ")
}
