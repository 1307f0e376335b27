package place

import (
	"fmt"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/exclude"
	"hb/core/text/hostlist"
)

// This file puts choices into words. The words of the filters are in their table.

// WhyChosen says why a host was chosen for a task.
func (r *Request) WhyChosen(h *fleet.Host) string {
	what := "the least loaded"
	switch {
	case r.Spec.On != "":
		what = "the member named by --on"
	case r.prefersIdle():
		what = fmt.Sprintf("the least stressed (%d)", h.Load.Stress)
	case r.failuresOn(h).Failures > 0:
		what = fmt.Sprintf("a trial after %d failures in a row", r.failuresOn(h).Failures)
	case fleet.InSeconds(r.Length):
		takes := fleet.Duration(r.Length.Seconds * h.Factor(r.Length))
		what = "the first to finish, in about " + core.FormatDuration(takes.Round(time.Millisecond))
	}
	speed := "average speed"
	if factor := fmt.Sprintf("%.2g", h.Speed.Slowness()); factor != "1" {
		speed = "tasks take " + factor + " times the average"
	}
	return fmt.Sprintf("%s; %d of %d slots in use, %s", what, h.Busy(), h.Slots(), speed)
}

// Evidence describes the recent runs of a task's job on a host.
func (c *Chooser) Evidence(r *Request, h *fleet.Host) string {
	round := func(seconds float64) float64 { return math.Round(1000*seconds) / 1000 }
	n, least, most := c.fleet.Model.Runs(r.now, r.Key, h.Speed)
	switch {
	case r.failuresOn(h).Failures > 0:
		return fmt.Sprintf("%d failed", r.failuresOn(h).Failures)
	case n == 1:
		return fmt.Sprintf("1 took %.4gs", round(least))
	case n > 1:
		return fmt.Sprintf("%d took %.4g-%.4gs", n, round(least), round(most))
	}
	return ""
}

// Obstacle returns core.CauseDown or core.CauseDrained if a host could run a task but for that, or else "".
func (c *Chooser) Obstacle(r *Request, h *fleet.Host) core.Cause {
	resumed := h.Row
	if h.Row.Drained {
		resumed = proto.CloneOf(h.Row)
		resumed.Drained = false
	}
	p := pair{c: c, r: r, h: h}
	isDrained := h.Row.Evict || h.Row.Drained && p.isUnsuitable()
	switch {
	case p.isNotItsTarget(), p.isNotNamed(), ledger.Objection(r.Spec, resumed) != "":
	case h.IsDown():
		return core.CauseDown
	case h.Usable() && isDrained:
		return core.CauseDrained
	}
	return ""
}

// AvoidsFailing reports whether some host is failing the task's job.
func (r *Request) AvoidsFailing() bool { return len(r.failing) > 0 }

// AvoidedText names the hosts that a waiting task avoids, as the end of a sentence. The reason is that of its record.
func (c *Chooser) AvoidedText(r *Request, reason string) (text string) {
	hosts := c.fleet.Hosts()
	if i := slices.IndexFunc(r.failing, func(f exclude.FailingMember) bool { return f.Paused }); i >= 0 {
		text += fmt.Sprintf("; %s is held back after failures of this job", c.fleet.Host(r.failing[i].Last.Member).Name)
	}
	if len(r.failedOriginal) > 0 {
		text += "; it waits for other members than those on which the task that it repeats has failed"
	}
	if i := slices.IndexFunc(hosts, r.avoidsAsFlapping); i >= 0 {
		text += fmt.Sprintf("; %s was lost again and again", hosts[i].Name)
	}
	if i := slices.IndexFunc(hosts, func(h *fleet.Host) bool { return c.Check(r, h) == DiskFull }); i >= 0 {
		text += "; " + hosts[i].Name + " " + c.Text(r, hosts[i], DiskFull)
	}
	if r.Unstarted && len(r.hadIt) > 0 {
		text += "; it " + reason + "; it waits up to " + core.FormatDuration(exclude.MaxWait) + " for another member"
	}
	return text
}

// MemoryWaitText says which hosts a task waits for because others are short of memory, as the end of a
// sentence. It returns "" if the task does not wait for that reason.
func (c *Chooser) MemoryWaitText(r *Request) string {
	hasBegun := r.shortOfMemory && c.MemoryDeadline(r) != core.Never
	if !hasBegun && !c.AvoidsFreeHostForMemory(r) {
		return ""
	}
	awaited := names(c.hostsWithMemory(r))
	short := names(c.hostsThat(func(h *fleet.Host) bool { return c.Check(r, h) == ShortOfMemory }))
	if len(short) == 0 {
		return ""
	}
	left := min(MemoryWait, c.MemoryDeadline(r).Sub(r.now))
	return fmt.Sprintf("; it waits up to %s for %s, because other programs leave it too little memory on %s",
		core.FormatDuration(max(time.Second, left.Round(time.Second))), hostlist.Some(awaited), hostlist.Some(short))
}

// ReservedText names the hosts that are reserved for a task, as the end of a sentence.
func (c *Chooser) ReservedText(id core.TaskID) (text string) {
	for _, res := range c.reservations {
		if res.Task.ID == id {
			text += "; " + res.Host.Name + " is kept for it, and begins nothing that would be in its way"
		}
	}
	return text
}

func names(hosts []*fleet.Host) (list []string) {
	for _, h := range hosts {
		list = append(list, h.Name)
	}
	return list
}
