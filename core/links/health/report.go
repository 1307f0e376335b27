package health

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

const (
	// linksLast is how long a member's word on its links counts. It repeats it
	// every five seconds while any is broken.
	linksLast = 15 * time.Second
	// addAfter is how long a link must be broken before it is reported, and
	// dropAfter how long it must work before it is not.
	addAfter  = time.Second
	dropAfter = 2 * time.Second
	// inheritFor is how long a new leader keeps the links that its predecessor
	// reported, until it has heard the members itself.
	inheritFor = 10 * time.Second
	// reportMost bounds each list of a report, as the ledger does.
	reportMost = 256
)

// ends identifies a link by its two members, the lower ID first.
type ends [2]uint64

func endsOf(l *wire.BrokenLink) ends { return ends{l.A, l.B} }

func compareEnds(a, b ends) int { return cmp.Or(cmp.Compare(a[0], b[0]), cmp.Compare(a[1], b[1])) }

// report turns what members say of their links into one list that does not
// change with every lost packet.
type report struct {
	relevant func(*wire.BrokenLink) bool
	said     map[core.NodeID]statement
	links    map[ends]*tracked
	current  *wire.Health
}

// statement is one member's list of its broken links.
type statement struct {
	links []*wire.BrokenLink
	at    core.Instant
}

// tracked is a link that is in the report from one time until another.
type tracked struct {
	link        *wire.BrokenLink
	from, until core.Instant
}

func (r *report) begin(now core.Instant, inherited *wire.Health) {
	r.said, r.links, r.current = map[core.NodeID]statement{}, map[ends]*tracked{}, inherited
	for _, l := range inherited.GetLinks() {
		r.links[endsOf(l)] = &tracked{link: l, from: now, until: now.Add(inheritFor)}
	}
}

// heard keeps the links of which the sender is an end.
func (r *report) heard(now core.Instant, ev Links) {
	own := slices.DeleteFunc(slices.Clone(ev.Links[:min(len(ev.Links), reportMost)]), func(l *wire.BrokenLink) bool {
		return l.GetA() >= l.GetB() || core.NodeID(l.A) != ev.Node && core.NodeID(l.B) != ev.Node
	})
	if len(own) == 0 {
		delete(r.said, ev.Node)
		return
	}
	for i, l := range own { // without fields that this version does not know
		own[i] = &wire.BrokenLink{A: l.A, B: l.B, Via: l.Via, UdpOnly: l.UdpOnly}
	}
	r.said[ev.Node] = statement{own, now}
}

// update computes the current report.
func (r *report) update(now core.Instant, impaired []*wire.Impaired) {
	if len(r.said)+len(r.links)+len(impaired) == 0 {
		r.current = nil
		return
	}
	var all []*wire.BrokenLink
	for _, id := range slices.Sorted(maps.Keys(r.said)) {
		if now.Sub(r.said[id].at) > linksLast {
			delete(r.said, id)
		}
		all = append(all, r.said[id].links...)
	}
	for _, l := range Merge(slices.DeleteFunc(all, func(l *wire.BrokenLink) bool { return !r.relevant(l) })) {
		t := r.links[endsOf(l)]
		if t == nil {
			t = &tracked{from: now.Add(addAfter)}
			r.links[endsOf(l)] = t
		}
		t.link, t.until = l, now.Add(dropAfter)
	}
	next := &wire.Health{Members: impaired[:min(len(impaired), reportMost)]}
	for _, e := range slices.SortedFunc(maps.Keys(r.links), compareEnds) {
		switch t := r.links[e]; {
		case now >= t.until, t.until < t.from.Add(dropAfter) && t.until != now.Add(dropAfter):
			delete(r.links, e) // repaired, or gone before it was reported
		case now >= t.from && len(next.Links) < reportMost:
			next.Links = append(next.Links, t.link)
		}
	}
	switch {
	case len(next.Links)+len(next.Members) == 0:
		r.current = nil
	case !proto.Equal(next, r.current):
		r.current = next
	}
}

// Merge returns one entry for each link, sorted by their ends. Where the two
// ends of a link disagree, the worse fault counts, and else the first.
func Merge(links []*wire.BrokenLink) []*wire.BrokenLink {
	links = slices.Clone(links)
	slices.SortStableFunc(links, func(a, b *wire.BrokenLink) int {
		return cmp.Or(compareEnds(endsOf(a), endsOf(b)), cmp.Compare(severity(b), severity(a)))
	})
	return slices.CompactFunc(links, func(a, b *wire.BrokenLink) bool { return endsOf(a) == endsOf(b) })
}

func severity(l *wire.BrokenLink) int {
	switch {
	case l.UdpOnly:
		return 0
	case l.Via != 0:
		return 1
	}
	return 2
}
