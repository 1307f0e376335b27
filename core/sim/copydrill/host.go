package copydrill

import (
	"cmp"
	"slices"
	"time"

	"hb/core"
	"hb/core/files/copies"
)

const (
	diskSize = 1 << 30
	reserve  = diskSize / 20
	// The daemon's limits for a member that does not answer.
	askTimeout      = 5 * time.Second
	forwardTimeout  = 10 * time.Second
	handOverTimeout = 25 * time.Second
)

// A host is a member or a worker.
type host struct {
	w      *world
	id     core.NodeID
	worker bool
	disk   map[*file]bool
	flaws  map[*file]flaw

	up, drained, destroyed, departed bool
	full, udpOnly, slow              bool
	changed                          time.Duration // when it last started or stopped

	instance core.Instance
	machines [2]*copies.Machine // by copies.Kind
	ticks    [2]core.Instant
	auditor  copies.Auditor
	waiting  []func(copies.Effect) // by ticket
	aborted  map[uint64]bool       // by the ID of a Send of a blob
}

func (h *host) start() {
	if h.up || h.destroyed {
		return
	}
	h.w.logf("n%d starts", h.id)
	h.up, h.drained, h.changed = true, false, h.w.now
	h.instance++
	h.ticks, h.auditor, h.waiting = [2]core.Instant{}, copies.Auditor{}, nil
	h.aborted = map[uint64]bool{}
	for _, kind := range []copies.Kind{copies.Blobs, copies.Results} {
		h.machines[kind] = copies.New(copies.Options{Kind: kind, Worker: h.worker, Affinity: copies.Key{byte(h.id)}})
	}
	if !h.worker { // a worker has no records
		h.after(time.Minute, h.adoptUnmarked)
	}
	h.readRoster()
	h.w.announce()
}

func (h *host) stop() {
	h.w.logf("n%d stops", h.id)
	h.up, h.changed = false, h.w.now
	h.w.announce()
}

// after calls do later, unless the host has stopped by then.
func (h *host) after(d time.Duration, do func()) {
	instance := h.instance
	h.w.after(d, func() {
		if h.up && h.instance == instance {
			do()
		}
	})
}

func (h *host) readRoster() {
	h.step(copies.Results, h.w.roster(h))
	if !h.worker {
		h.step(copies.Blobs, h.w.roster(h))
	}
}

func (h *host) step(kind copies.Kind, ev copies.Event) {
	w, now := h.w, core.Instant(h.w.now)
	for _, e := range h.machines[kind].Step(now, ev) {
		w.report.Hash = w.report.Hash*31 + uint64(now) + uint64(h.id)
		h.after(w.upTo(20*time.Millisecond), func() { h.perform(kind, e) })
	}
	next := h.machines[kind].Next()
	if next <= now {
		w.fail("no machine asks for the same instant for ever", "n%d after %T", h.id, ev)
	}
	if next != core.Never && next != h.ticks[kind] {
		h.ticks[kind] = next
		h.after(next.Sub(now), func() { h.step(kind, copies.Tick{}) })
	}
}

func (h *host) ticket(then func(copies.Effect)) uint64 {
	h.waiting = append(h.waiting, then)
	return uint64(len(h.waiting) - 1)
}

func (h *host) place(f *file, p copies.Place, then func(copies.Placed)) {
	p.File, p.Ticket = f.File, h.ticket(func(e copies.Effect) { then(e.(copies.Placed)) })
	h.readRoster()
	h.step(f.kind, p)
}

func (h *host) perform(kind copies.Kind, e copies.Effect) {
	switch e := e.(type) {
	case copies.List:
		h.list(kind)
	case copies.Ask:
		h.ask(kind, e)
	case copies.Send:
		h.send(e)
	case copies.Abort:
		h.abort(e)
	case copies.Search:
		h.search(e)
	case copies.Missing:
		h.w.file(e.Key).reported = true
	case copies.Placed:
		h.waiting[e.Ticket](e)
	case copies.Released:
		h.waiting[e.Ticket](e)
	}
}

func (h *host) list(kind copies.Kind) {
	var listed copies.Listed
	for _, f := range h.w.files {
		if h.flaws[f] == unmarked {
			continue
		}
		if f.kind == kind && (h.disk[f] || kind == copies.Blobs && f.recorded) {
			entry := f.File
			entry.Absent = !h.disk[f]
			listed.Files = append(listed.Files, entry)
		}
	}
	h.step(kind, listed)
}

// answers reports whether the host can be called, and counts as a copy.
func (h *host) answers() bool { return h.up && !h.udpOnly && !h.machines[copies.Results].Leaving() }

func (h *host) isTroubled() bool { return !h.up || h.drained || h.full || h.udpOnly || h.slow }

func (h *host) reaches(to *host) bool { return h == to || !h.udpOnly && to.answers() }

// call returns the answer to a question.
func (h *host) call(e copies.Ask) copies.Answered {
	to := h.w.hosts[e.To-1]
	if !h.reaches(to) {
		return copies.Answered{ID: e.ID, Why: "no answer"}
	}
	answer := copies.Answered{ID: e.ID}
	for _, key := range e.Keys {
		answer.Has = append(answer.Has, to.read(h.w.file(key), e.Verify))
	}
	return answer
}

func (h *host) ask(kind copies.Kind, e copies.Ask) {
	answer := h.call(e)
	delay := askTimeout
	if answer.Has != nil {
		delay = h.w.upTo(100 * time.Millisecond)
	}
	h.after(delay, func() { h.step(kind, answer) })
}

// census runs a survey for some files.
func (h *host) census(files ...*file) []copies.Census {
	var subjects []copies.Subject
	origins := map[core.NodeID]bool{}
	for _, f := range files {
		subjects = append(subjects, copies.Subject{Key: f.Key, Origin: f.origin.id, HandedOver: f.handedOver})
		if !f.origin.departed {
			origins[f.origin.id] = f.origin.up
		}
	}
	var survey copies.Survey
	survey.Begin(h.w.roster(h), subjects, origins)
	for asks := survey.Next(); len(asks) > 0; asks = survey.Next() {
		for _, e := range asks {
			survey.Answer(h.call(e))
		}
	}
	return survey.Found()
}

func (h *host) search(e copies.Search) {
	f := h.w.file(e.Key)
	c := h.census(f)[0]
	if e.Fetch && len(c.Holders) > 0 {
		h.store(f)
	}
	h.step(copies.Blobs, copies.Searched{Key: e.Key, Found: len(c.Holders) > 0, Denied: len(c.Holders)+c.Silent == 0})
}

func (h *host) store(f *file) {
	h.w.logf("n%d stores file %d", h.id, f.Key.Fence())
	if !h.disk[f] || h.flaws[f] != 0 {
		f.useful += f.Size
	}
	h.disk[f] = true
	delete(h.flaws, f)
	if !h.worker {
		f.stored++
	}
}

func (h *host) accepts(f *file) bool {
	var own, others int64
	for held := range h.disk { // in any order
		if held.Pool == f.Pool {
			own += held.Size
		} else {
			others += held.Size
		}
	}
	budget := copies.Budget{Free: diskSize - own - others, Reserve: reserve}
	if h.full {
		budget.Free = 0
	}
	return own+f.Size <= budget.Share(own, others)
}

func (h *host) abort(e copies.Abort) {
	h.w.report.Aborts++
	h.aborted[e.ID] = true
}

// send carries out a transfer. It fails when the receiver stops, or has long been out of reach.
func (h *host) send(e copies.Send) {
	w, f, to := h.w, h.w.file(e.Key), h.w.hosts[e.To-1]
	instance, ended := to.instance, false
	end := func(outcome copies.Outcome, made int, why string) {
		if ended {
			return
		}
		ended = true
		w.logf("n%d has sent file %d to n%d: %s", h.id, f.Key.Fence(), to.id, cmp.Or(why, "stored"))
		if h.worker && outcome == copies.Stored {
			delete(h.disk, f)
		}
		h.step(f.kind, copies.Sent{ID: e.ID, Outcome: outcome, Copies: made, Why: why})
	}
	if !h.read(f, true) {
		end(copies.Gone, 0, "deleted")
		return
	}
	if f.kind == copies.Results && h.reaches(to) {
		if !to.accepts(f) {
			w.report.Refusals++
			end(copies.Refused, 0, "no room")
			return
		}
		w.countBody(f)
	}
	timeout, takes := forwardTimeout, w.upTo(time.Second)
	if e.Delegate {
		timeout = handOverTimeout
	}
	if h.slow && h.worker {
		takes = w.upTo(90 * time.Second)
	}
	if to.slow && to != h && f.kind == copies.Blobs {
		takes = w.upTo(90 * time.Second)
	}
	began := w.now
	flows := func() bool {
		isAborted := f.kind == copies.Blobs && h.aborted[e.ID]
		return !ended && !isAborted && h.reaches(to) && to.instance == instance
	}
	var watch func()
	watch = func() {
		if flows() {
			h.step(f.kind, copies.Progress{ID: e.ID, Bytes: int64(float64(f.Size) * float64(w.now-began) / float64(takes+1))})
			h.after(2*time.Second, watch)
		} else if !ended {
			w.report.Timeouts++
			h.after(timeout, func() { end(copies.Failed, 0, "no progress") })
		}
	}
	h.after(2*time.Second, watch)
	h.after(takes, func() {
		if flows() {
			to.receive(h, e, end)
		} else {
			instance = 0 // the connection stays broken
		}
	})
}

// receive handles a file that has arrived, and answers its sender.
func (h *host) receive(from *host, e copies.Send, answer func(copies.Outcome, int, string)) {
	w, f, sender := h.w, h.w.file(e.Key), from.instance
	switch {
	case !from.disk[f]:
		answer(copies.Gone, 0, "deleted")
	case f.kind == copies.Blobs && h.disk[f]:
		answer(copies.Stored, 0, "")
	case !h.accepts(f):
		w.report.Refusals++
		answer(copies.Refused, 0, "no room")
	case e.Delegate:
		if f.recorded {
			w.report.LateHandOvers++
		}
		h.store(f)
		h.place(f, copies.Place{Holders: []core.NodeID{from.id}}, func(p copies.Placed) {
			switch {
			case !from.up || from.instance != sender:
			case p.Copies == 0:
				answer(copies.Failed, 0, p.Why)
			default:
				answer(copies.Stored, p.Copies, "")
			}
		})
	default:
		if e.Repair {
			w.report.Repairs++
		}
		h.store(f)
		if f.kind == copies.Results {
			h.step(f.kind, copies.Added{File: f.File, Forwarded: true})
		}
		answer(copies.Stored, 0, "")
	}
}

// audit compares the records with the copies, if the host's Auditor says so.
func (h *host) audit(view copies.AuditView) {
	w := h.w
	if !h.auditor.Step(core.Instant(w.now), view) {
		return
	}
	w.findings = false
	results := slices.DeleteFunc(slices.Clone(w.files), func(f *file) bool { return f.kind != copies.Results || !f.recorded })
	for i, c := range h.census(results...) {
		f := results[i]
		f.reported = c.IsMissing()
		w.findings = w.findings || c.IsMissing() || c.IsOrphan()
		if c.IsOrphan() && h.reaches(f.origin) {
			f.origin.adopt(f)
		}
	}
	h.auditor.Done(core.Instant(w.now), 0, true)
}
