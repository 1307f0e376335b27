package ledger

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file is what tasks take of their member while they run, and how many of those with
// one key run at once. What an attempt has stands in its record (Attempt.has), so that it
// stays so whatever becomes of the member's configuration.

// NeedOn is what an attempt of a task takes of a member, by name: what the task asks for,
// and at least what the member's own definition of it does.
func NeedOn(spec *wire.Spec, o *wire.Offer) []*wire.Amount {
	if len(spec.GetArgv()) > 0 || spec.GetPlace() != nil {
		return spec.GetNeed()
	}
	for _, d := range o.GetTasks() {
		if d.Name == spec.GetName() && len(d.Need) > 0 {
			return most(spec.GetNeed(), d.Need)
		}
	}
	return spec.GetNeed()
}

// NeedText says in words what an attempt of a task takes of a member.
func NeedText(spec *wire.Spec, o *wire.Offer) string {
	var words []string
	for _, a := range NeedOn(spec, o) {
		words = append(words, a.Text())
	}
	return strings.Join(words, " and ")
}

// most is the greater of each amount of two lists.
func most(a, b []*wire.Amount) []*wire.Amount {
	all := slices.Concat(a, b)
	slices.SortStableFunc(all, func(x, y *wire.Amount) int {
		return cmp.Or(strings.Compare(x.Name, y.Name), cmp.Compare(y.Amount, x.Amount))
	})
	return slices.CompactFunc(all, func(x, y *wire.Amount) bool { return x.Name == y.Name })
}

// amountOf finds how much a list has of something.
func amountOf(list []*wire.Amount, name string) uint64 {
	for _, a := range list {
		if a.Name == name {
			return a.Amount
		}
	}
	return 0
}

// Taken is how much of that open grants have, by name. It may be more than the member has,
// after it was given less.
func (s *State) Taken(node core.NodeID) []*wire.Amount {
	var list []*wire.Amount
	for name, taken := range s.tasks.taken[node] { // sorted below
		list = append(list, amount(name, taken))
	}
	slices.SortFunc(list, func(a, b *wire.Amount) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// Short says why a member has no room now for what an attempt of a task takes, behind the
// member's name; empty if it has. Besides what open grants have, planned is taken: the
// needs (NeedOn) of grants that are on their way through the log.
func (s *State) Short(spec *wire.Spec, m *wire.Agreed, planned ...[]*wire.Amount) string {
	need := NeedOn(spec, m.Offer)
	if len(need) == 0 {
		return ""
	}
	out := s.tasks.taken[core.NodeID(m.Row.Id)]
	for _, a := range need {
		has, taken := amountOf(m.Offer.GetHas(), a.Name), out[a.Name]
		for _, p := range planned {
			taken += amountOf(p, a.Name)
		}
		switch {
		case has < a.Amount:
			return lacks(a, has)
		case taken+a.Amount > has:
			return fmt.Sprintf("%s of %s taken", amount(a.Name, taken).Quantity(), amount(a.Name, has).Text())
		}
	}
	return ""
}

// Lacks says what a member does not have that a task needs, even when nothing else runs
// there, behind the member's name; empty for nothing.
func Lacks(spec *wire.Spec, o *wire.Offer) string {
	for _, a := range NeedOn(spec, o) {
		if has := amountOf(o.GetHas(), a.Name); has < a.Amount {
			return lacks(a, has)
		}
	}
	return ""
}

func lacks(need *wire.Amount, has uint64) string {
	if has == 0 {
		return "has no " + need.Name
	}
	return fmt.Sprintf("has %s, not %s", amount(need.Name, has).Text(), need.Quantity())
}

func amount(name string, n uint64) *wire.Amount { return &wire.Amount{Name: name, Amount: n} }

// tooMuch refuses a task that needs more than any member has. Those are the members that
// would run it otherwise; the nearest is named, with what it has.
func (s *State) tooMuch(spec *wire.Spec, tight []*wire.Agreed) *wire.Verdict {
	nearest := slices.MinFunc(tight, func(a, b *wire.Agreed) int { return cmp.Compare(shortage(spec, a.Offer), shortage(spec, b.Offer)) })
	need := NeedOn(spec, nearest.Offer)
	var there []string
	for _, a := range need {
		if has := amountOf(nearest.Offer.GetHas(), a.Name); has == 0 && s.nowhere(a.Name) {
			return s.nobodyHas(a.Name)
		} else if has < a.Amount {
			there = append(there, amount(a.Name, has).Text())
		}
	}
	has := strings.Join(there, " and ")
	if len(need) == 1 {
		has = amount(need[0].Name, amountOf(nearest.Offer.GetHas(), need[0].Name)).Quantity()
	}
	return refuse(core.CodeDenied, "no member has %s: %s has %s", NeedText(spec, nearest.Offer), nearest.Row.Name, has)
}

// shortage is how far a member is from what a task needs: 1 for each thing that it has
// nothing of, and less for others of which it has too little.
func shortage(spec *wire.Spec, o *wire.Offer) (sum float64) {
	for _, a := range NeedOn(spec, o) {
		sum += max(0, 1-float64(amountOf(o.GetHas(), a.Name))/float64(a.Amount))
	}
	return sum
}

// things are the names of all that members have, sorted, those that every member has last.
func things(d *directory.View) (names []string) {
	seen := map[string]bool{}
	for _, id := range slices.Concat(d.MemberIDs(), d.WorkerIDs()) {
		for _, a := range d.Resources(id) {
			if d.Find(id).State != directory.Left && !seen[a.Name] {
				seen[a.Name] = true
				names = append(names, a.Name)
			}
		}
	}
	everywhere := func(name string) int {
		if name == wire.Memory || name == wire.Processors {
			return 1
		}
		return 0
	}
	slices.SortFunc(names, func(a, b string) int {
		return cmp.Or(cmp.Compare(everywhere(a), everywhere(b)), strings.Compare(a, b))
	})
	return names
}

func (s *State) nowhere(thing string) bool { return !slices.Contains(things(s.Directory()), thing) }

func (s *State) nobodyHas(thing string) *wire.Verdict {
	v := refuse(core.CodeDenied, "no member has any %s", thing)
	v.Hint = fmt.Sprintf("a member says so in its hb.toml, under [node]: has = {%s = 1}", thing) + thenReload
	// GPUs are no misspelling of processors.
	if near := core.Nearest(thing, things(s.Directory())); near != "" && (near != wire.Processors || !strings.HasPrefix(thing, "gpu")) {
		v.Hint = fmt.Sprintf("did you mean %s?", near)
	}
	return v
}

// shares gives an attempt what it needs of a member that has room for it: of what is
// counted the pieces with the lowest numbers that are free.
func (s *State) shares(spec *wire.Spec, m *wire.Agreed) []*wire.Share {
	var list []*wire.Share
	for _, a := range NeedOn(spec, m.Offer) {
		share := &wire.Share{Name: a.Name, Amount: a.Amount}
		if a.Name != wire.Memory && a.Name != wire.Processors {
			share.Pieces = s.freePieces(core.NodeID(m.Row.Id), a)
		}
		list = append(list, share)
	}
	return list
}

func (s *State) freePieces(node core.NodeID, need *wire.Amount) []uint32 {
	used := map[uint32]bool{}
	for _, e := range s.tasks.on[node] { // a set, in any order
		for _, has := range OpenAttempt(e.task).Has {
			if has.Name != need.Name {
				continue
			}
			for _, n := range has.Pieces {
				used[n] = true
			}
		}
	}
	free := make([]uint32, 0, need.Amount)
	for n := uint32(0); len(free) < cap(free); n++ {
		if !used[n] {
			free = append(free, n)
		}
	}
	return free
}

// take counts what an open grant has, or has no more, and the keys that bound how many
// such there are.
func (x *index) take(t *wire.Task, add bool) {
	a := OpenAttempt(t)
	node := core.NodeID(a.Node)
	for _, has := range a.Has {
		if x.taken[node] == nil {
			x.taken[node] = map[string]uint64{}
		}
		adjust(x.taken[node], has.Name, has.Amount, add)
	}
	if len(a.Has) > 0 && len(x.taken[node]) == 0 {
		delete(x.taken, node)
	}
	for _, key := range t.Spec.AtMost {
		if x.sharing[key.Name] == nil {
			x.sharing[key.Name] = map[uint64]uint64{}
		}
		if adjust(x.sharing[key.Name], key.Amount, 1, add); len(x.sharing[key.Name]) == 0 {
			delete(x.sharing, key.Name)
		}
	}
}

// adjust changes a sum; one of nothing is not kept.
func adjust[K comparable](sums map[K]uint64, key K, by uint64, add bool) {
	if !add {
		by = -by
	}
	if sums[key] += by; sums[key] == 0 {
		delete(sums, key)
	}
}

// Sharing is how many tasks with an at-most key have an open grant, and the least number
// to which any of them bounds that; 0 when there is none.
func (s *State) Sharing(key string) (count int, least uint64) {
	for bound, n := range s.tasks.sharing[key] { // the sum and the least are the same in any order
		count += int(n)
		if least == 0 || bound < least {
			least = bound
		}
	}
	return count, least
}

// Crowded finds the first at-most key of a task of which there are as many open grants as
// there may be, by its own bound or by that of any that has one; empty: none. planned are
// further tasks, whose grants are on their way through the log.
func (s *State) Crowded(spec *wire.Spec, planned func(key string) int) (key string, count int) {
	for _, k := range spec.GetAtMost() {
		n, least := s.Sharing(k.Name)
		if least == 0 || k.Amount < least {
			least = k.Amount
		}
		if planned != nil {
			n += planned(k.Name)
		}
		if uint64(n) >= least {
			return k.Name, n
		}
	}
	return s.heldOtherwise(spec)
}

// judgeNeeds says what is wrong with the needs and keys of a spec.
func judgeNeeds(spec *wire.Spec) *wire.Verdict {
	if err := wire.CheckAmounts(spec.Need); err != nil {
		return refuse(core.CodeBadInput, "need %v", err)
	}
	if len(spec.AtMost) > wire.MaxAmounts {
		return refuse(core.CodeBadInput, "too many --at-most keys (%d; limit %d)", len(spec.AtMost), wire.MaxAmounts)
	}
	for i, k := range spec.AtMost {
		switch {
		case k.GetName() == "" || len(k.Name) > MaxKeyBytes:
			return refuse(core.CodeBadInput, "an at-most key of %d bytes: must have 1 to %d", len(k.GetName()), MaxKeyBytes)
		case k.Amount == 0:
			return refuse(core.CodeBadInput, "at most 0 tasks with %s: it would never begin", k.Name)
		case i > 0 && spec.AtMost[i-1].Name >= k.Name:
			return refuse(core.CodeBadInput, "the at-most key %s is there twice, or out of order", k.Name)
		}
	}
	return nil
}

// TakenOf is how much of one thing open grants have of a member.
func (s *State) TakenOf(node core.NodeID, name string) uint64 { return s.tasks.taken[node][name] }
