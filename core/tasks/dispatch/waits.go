package dispatch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/tasks/dispatch/fleet"
	"hb/core/tasks/dispatch/place"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// This file sums up the answers of the gates and the filters as the reason why a task waits.

// whyWaits says why a queued task waits.
func (m *Machine) whyWaits(now core.Instant, r *place.Request, t *wire.Task, verdicts []verdict) (string, core.Cause) {
	text, cause := m.whyNotItsTurn(now, t)
	if text == "" {
		text, cause = m.whyNoHost(r, t, verdicts)
	}
	if cause != core.CauseBackoff {
		text += m.chooser.AvoidedText(r, t.Reason)
	}
	if cause == core.CauseNoSlot || cause == core.CauseNoMemory {
		if more := m.chooser.MemoryWaitText(r); more != "" {
			return text + more, core.CauseNoMemory
		}
	}
	return text, cause
}

// briefDownload is for how long a download does not count as a wait.
const briefDownload = 2 * time.Second

// whyTurnLasts says what the open grant of hb exec, or of a step in a turn, waits for. It returns "" for all other tasks.
func (m *Machine) whyTurnLasts(now core.Instant, id core.TaskID) string {
	g := m.grants.Of(id)
	switch {
	case g == nil || g.Host == nil || !g.Spec.Exec && !g.Spec.GetTurns().GetUndrained():
	case g.Host.IsDown():
		return g.Host.Name + " does not answer, and the command may still run there"
	case now.Sub(g.Granted) < briefDownload:
	case g.Preparing() && (g.MayDownload(now) || !g.Spec.Exec && g.Payload.Total() > 0):
		return g.Host.Name + " is getting the task's files"
	}
	return ""
}

// whyNotItsTurn says what holds a task back whatever room the hosts have, or returns "".
func (m *Machine) whyNotItsTurn(now core.Instant, t *wire.Task) (string, core.Cause) {
	if m.backlog.incomplete() {
		return "the leader is still reading the queue", core.CauseOther
	}
	if why, cause := m.gates.Why(t); why != "" {
		return why, cause
	}
	until, isAside := m.queue.AsideUntil(core.TaskID(t.Id))
	if h := m.fleet.Host(core.NodeID(t.Target)); h != nil && ledger.IsUndrainedCheck(t) {
		switch {
		case h.IsDown():
			return h.Name + " is down, and has not been checked yet", core.CauseOther
		case t.Failures > 0 && (isAside || t.Spec.Exec):
			return "the check of " + h.Name + " has failed, and is repeated", core.CauseOther
		}
	}
	takesTurns := t.Spec.Turns != nil || t.Spec.Exec
	if !isAside && takesTurns && (m.gates.WhyNotParallel(t) != "" || m.opt.Ledger().AwaitsTurn(t) != "") {
		return "another machine has its turn", core.CauseNotItsTurn
	}
	if !isAside {
		return m.gates.WhyNotParallel(t), core.CauseOther
	}
	left := core.FormatDuration(max(time.Second, until.Sub(now).Round(time.Second)))
	switch {
	case len(t.Attempts) == 0:
		return "the jitter of its schedule ends in " + left, core.CauseBackoff
	case t.Reason != "":
		return t.Reason + "; it is tried again in " + left, core.CauseBackoff
	}
	return "it is tried again in " + left, core.CauseBackoff
}

// whyNoHost says why no host has taken a task.
func (m *Machine) whyNoHost(r *place.Request, t *wire.Task, verdicts []verdict) (string, core.Cause) {
	able := slices.DeleteFunc(slices.Clone(verdicts), func(v verdict) bool { return v.reason.Bars() })
	if len(able) == 0 {
		return m.whyAllBarred(r, verdicts)
	}
	ahead := m.aheadText(t)
	free := slices.DeleteFunc(slices.Clone(able), func(v verdict) bool { return !v.host.Ready() })
	if text := shortageText(r.Spec, able); text != "" {
		cause := core.CauseNoSlot
		if len(withReason(free, place.MemoryTaken)) > 0 {
			cause = core.CauseNoMemory
		}
		return text + m.chooser.ReservedText(r.ID) + ahead, cause
	}
	switch {
	case len(free) == 0 && len(able) == 1:
		return able[0].host.Name + " has no free slot" + ahead, core.CauseNoSlot
	case len(free) == 0:
		slots := 0
		for _, v := range able {
			slots += v.host.Slots()
		}
		return fmt.Sprintf("all %d slots of the %d members that may run it are taken", slots, len(able)) + ahead, core.CauseNoSlot
	case len(withReason(free, place.Reserved)) == len(free):
		return free[0].host.Name + " is " + free[0].text + ahead, core.CauseOther
	}
	return "other tasks go first, or a faster member will soon be free" + ahead, core.CauseOther
}

// withReason returns the verdicts that have a reason.
func withReason(verdicts []verdict, reason place.Reason) []verdict {
	return slices.DeleteFunc(slices.Clone(verdicts), func(v verdict) bool { return v.reason != reason })
}

// groupText names the hosts of verdicts that have the same text, followed by that text.
func groupText(verdicts []verdict) string {
	var names []string
	for _, v := range verdicts {
		names = append(names, v.host.Name)
	}
	return hostlist.Some(names) + " " + verdicts[0].text
}

// diskText says that no host has room for a task's files. It names the host with the most room.
func (m *Machine) diskText(r *place.Request, full []verdict) string {
	best := slices.MaxFunc(full, func(a, b verdict) int { return cmp.Compare(a.host.DiskSize(), b.host.DiskSize()) })
	text := "its files do not fit on any member now: " + best.host.Name + " " + best.text
	if m.chooser.FitsNowhere(r) {
		limit := core.FormatDuration(core.DiskStall)
		if m.chooser.IsCrowded(r.Spec, r.Target) {
			limit += " to " + core.FormatDuration(core.CrowdedDiskStall)
		}
		return text + "; it fails if there is still no room " + limit + " after its first try"
	}
	if files := r.Payload.Bytes; files > best.host.DiskFree() && files <= best.host.DiskSize() {
		text += "; it waits until other tasks with files have ended there"
	}
	return text
}

// whyAllBarred says why no host would get a task even if it were idle.
func (m *Machine) whyAllBarred(r *place.Request, verdicts []verdict) (string, core.Cause) {
	if r.AvoidsFailing() {
		return "the members that may run it pause", core.CauseOther
	}
	if unmeasured := withReason(verdicts, place.Unmeasured); len(unmeasured) > 0 {
		return groupText(unmeasured), core.CauseOther
	}
	if full := withReason(verdicts, place.DiskFull); len(full) > 0 {
		return m.diskText(r, full), core.CauseBackoff
	}
	var only *fleet.Host
	if r.Spec.On != "" {
		only = m.fleet.Named(r.Spec.On)
	}
	names := map[string][]string{} // by text
	for _, v := range verdicts {
		isOtherHost := only != nil && v.host != only || v.reason == place.NotItsTarget
		if !isOtherHost {
			names[v.text] = append(names[v.text], v.host.Name)
		}
	}
	var parts []string
	for _, text := range slices.Sorted(maps.Keys(names)) {
		if len(names[text]) == 1 && !strings.Contains(text, " ") { // a state, like down
			parts = append(parts, names[text][0]+" is "+text)
		} else {
			parts = append(parts, hostlist.Some(names[text])+": "+text)
		}
	}
	return "no member may run it now: " + cmp.Or(strings.Join(parts, "; "), "its member has left"), core.CauseNoMember
}

// shortageText says what a task needs, if all hosts that may run it lack room for that. Otherwise it returns "".
func shortageText(spec *wire.Spec, able []verdict) string {
	const named = 3 // so many hosts are enough to see why
	if slices.ContainsFunc(able, func(v verdict) bool { return v.reason == place.None || len(v.host.NeedOf(spec)) == 0 }) {
		return ""
	}
	shown := able[:min(named, len(able))]
	var taken []string
	for _, v := range shown {
		taken = append(taken, v.text+" on "+v.host.Name)
	}
	text := fmt.Sprintf("needs %s: %s", ledger.NeedText(spec, shown[len(shown)-1].host.Row.Offer), strings.Join(taken, ", "))
	if len(able) > named {
		text += fmt.Sprintf(", and so on %d more", len(able)-named)
	}
	return text
}

// aheadText says whose tasks hold the slots and go before a waiting task, as the end of a sentence.
// It returns "" if only the submitter's own tasks run, and none goes before.
func (m *Machine) aheadText(t *wire.Task) (text string) {
	if t.Spec.By == "" {
		return ""
	}
	ahead, slots := m.queue.Ahead(t, m.chooser.StartsBySize(t.Spec))
	if list := countsByUser(ahead); list != "" {
		text = "; tasks ahead of it: about " + list
	}
	if list := countsByUser(slots); list != "" && (text != "" || len(slots) > 1) {
		text += "; slots in use: " + list
	}
	return text
}

// countsByUser lists the greatest counts, like "4 (alice), 1 (bob)".
func countsByUser(counts map[string]int) string {
	const most = 5
	users := slices.DeleteFunc(slices.Sorted(maps.Keys(counts)), func(user string) bool { return counts[user] == 0 })
	slices.SortStableFunc(users, func(a, b string) int { return cmp.Compare(counts[b], counts[a]) })
	var words []string
	for _, user := range users[:min(most, len(users))] {
		words = append(words, fmt.Sprintf("%d (%s)", counts[user], cmp.Or(user, "unknown users")))
	}
	if len(users) > most {
		words = append(words, fmt.Sprintf("and those of %d more users", len(users)-most))
	}
	return strings.Join(words, ", ")
}
