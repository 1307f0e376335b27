package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// MaxOfferBytes bounds what a member may say that it runs.
const MaxOfferBytes = 64 << 10

// offer takes in what a member runs. Only the member itself can say it. It lasts
// until it says otherwise, or leaves.
func (s *State) offer(o *Outcome, c *wire.Offer) {
	old, known := s.directory.Member(core.NodeID(c.GetNode()))
	nameless := func(d *wire.Definition) bool { return d.GetName() == "" || wire.CheckAmounts(d.Need) != nil }
	switch {
	case !known || old.State == directory.Left:
		o.Verdict = refuse(core.CodeUnheard, "no member %v is in the directory", core.NodeID(c.GetNode()))
		return
	case o.Command.Proposer != c.Node && !directory.IsWorker(old): // the leader speaks for workers
		o.Verdict = refuse(core.CodeDenied, "what %s runs, only %s can say", old.Row.Name, old.Row.Name)
		return
	case oversized(c):
		o.Verdict = refuse(core.CodeBadInput, "%d definitions of %d bytes: at most %d of %d are taken", len(c.Tasks), proto.Size(c), wire.MaxDefinitions, MaxOfferBytes)
		return
	case slices.ContainsFunc(c.Tasks, nameless):
		o.Verdict = refuse(core.CodeBadInput, "a definition without a name, or with needs that make no sense")
		return
	case s.features >= core.FeaturesNeeds && wire.CheckAmounts(c.Has) != nil:
		o.Verdict = refuse(core.CodeBadInput, "has %v", wire.CheckAmounts(c.Has))
		return
	case SameOffer(old.Offer, s.Offerable(c)):
		return
	}
	o.Verdict = Pools{s}.checkOffer(old, s.Offerable(c))
	if o.Verdict != nil {
		return
	}
	m := proto.CloneOf(old)
	m.Offer = s.Offerable(c)
	m.Offer.Node = 0
	s.setMember(m)
	o.Members = append(o.Members, m)
}

func oversized(o *wire.Offer) bool {
	return len(o.Tasks) > wire.MaxDefinitions || proto.Size(o) > MaxOfferBytes
}

// Refused returns the tasks of a member's offer that the cluster does not know because the offer
// is too large, or nil if it fits. The member's earlier offer stays in force.
func Refused(o, earlier *wire.Offer) *wire.Unable {
	if !oversized(o) {
		return nil
	}
	known := map[string]uint64{}
	for _, d := range earlier.GetTasks() {
		known[d.Name] = d.Digest
	}
	u := &wire.Unable{Why: tooManyTasks}
	for _, d := range o.Tasks {
		if digest, ok := known[d.Name]; !ok || digest != d.Digest {
			u.Tasks = append(u.Tasks, d.Name)
		}
	}
	return u
}

const tooManyTasks = "defines more tasks than the cluster accepts: hb config check"

// Fitted returns o if the log accepts its size. Otherwise it returns o with the definitions of the
// earlier offer, and with a mark from which other members learn of the refusal.
func Fitted(o, earlier *wire.Offer) *wire.Offer {
	u := Refused(o, earlier)
	if u == nil {
		return o
	}
	u.Tasks = u.Tasks[:min(len(u.Tasks), 20)]
	o = proto.CloneOf(o)
	o.Tasks, o.Unable = earlier.GetTasks(), []*wire.Unable{u}
	return o
}

// WasRefused reports whether an offer has the mark of Fitted.
func WasRefused(o *wire.Offer) bool {
	return len(o.GetUnable()) == 1 && o.Unable[0].Why == tooManyTasks
}

// Offerable is what the log takes of an offer: what a member cannot run only once
// all members know of such.
func (s *State) Offerable(o *wire.Offer) *wire.Offer {
	taken := &wire.Offer{Node: o.GetNode(), Free: free(o), Tasks: o.GetTasks()}
	if s.features >= core.FeaturesUnable {
		taken.Unable = o.GetUnable()
	}
	if s.features >= core.FeaturesRunOnce {
		taken.RunOnce, taken.Reboots = o.GetRunOnce(), o.GetReboots()
	}
	if s.features >= core.FeaturesOwners {
		taken.OwnersOnly, taken.UnknownUsers = o.GetOwnersOnly(), o.GetUnknownUsers()
	} else {
		taken.Tasks = withoutRights(taken.Tasks)
	}
	if s.features >= core.FeaturesCheckpoints {
		taken.MaxGraceNanos = o.GetMaxGraceNanos()
	} else {
		taken.Tasks = withoutLimits(taken.Tasks)
	}
	if s.archives() {
		taken.KeepNanos = o.GetKeepNanos()
	}
	if s.features >= core.FeaturesChanges {
		taken.Boot, taken.Kernel = o.GetBoot(), boundedRelease(o.GetKernel())
	}
	if s.features >= core.FeaturesNeeds {
		taken.Has = o.GetHas()
	} else {
		taken.Tasks = plainly(taken.Tasks)
	}
	return taken
}

// plainly are definitions as members of an older hb know them.
func plainly(tasks []*wire.Definition) []*wire.Definition {
	if !slices.ContainsFunc(tasks, func(d *wire.Definition) bool { return len(d.Need) > 0 || d.Idempotent || len(d.Secrets) > 0 }) {
		return tasks
	}
	plain := make([]*wire.Definition, len(tasks))
	for i, d := range tasks {
		plain[i] = &wire.Definition{Name: d.Name, Digest: d.Digest, Args: d.Args, Once: d.Once}
	}
	return plain
}

// SameOffer says whether two members run the same; nil is one that never said.
func SameOffer(a, b *wire.Offer) bool {
	return free(a) == free(b) && a.GetRunOnce() == b.GetRunOnce() && a.GetReboots() == b.GetReboots() && a.GetKeepNanos() == b.GetKeepNanos() &&
		a.GetMaxGraceNanos() == b.GetMaxGraceNanos() &&
		a.GetBoot() == b.GetBoot() && a.GetKernel() == b.GetKernel() &&
		a.GetOwnersOnly() == b.GetOwnersOnly() && slices.Equal(a.GetUnknownUsers(), b.GetUnknownUsers()) &&
		slices.EqualFunc(a.GetTasks(), b.GetTasks(), func(x, y *wire.Definition) bool { return proto.Equal(x, y) }) &&
		slices.EqualFunc(a.GetUnable(), b.GetUnable(), func(x, y *wire.Unable) bool { return proto.Equal(x, y) }) &&
		slices.EqualFunc(a.GetHas(), b.GetHas(), func(x, y *wire.Amount) bool { return proto.Equal(x, y) })
}

func free(o *wire.Offer) bool { return o == nil || o.Free }

// isNamed says that a spec is for what a member defines, and not for a command.
func (s *State) isNamed(spec *wire.Spec) bool {
	return s.features >= core.FeaturesNamedTasks && spec.GetName() != "" && len(spec.GetArgv()) == 0
}
