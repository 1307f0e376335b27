package ledger

import (
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// MaxWorkers is how many workers a cluster admits, apart from the shares of other pools.
const MaxWorkers = 10_000

// SecretsDenied is why a worker is unable to run a task whose secrets its token does not list.
const SecretsDenied = "has a join token that does not list the task's secrets"

// RepeatsAdmit reports whether a is a worker's request that would change nothing.
func (s *State) RepeatsAdmit(a *wire.Admit) bool {
	k, v := s.knock(a, s.wall)
	return v == nil && k.served && k.old.Worker != nil
}

// Serves reports whether the role and pool of a machine allow it to get a task. A worker chooses
// its own name and tags, so a task that is aimed at particular machines must name the pool.
func Serves(spec *wire.Spec, row *wire.Row) bool {
	if spec.GetPool() != "" || row.Pool == "" {
		return spec.GetPool() == row.Pool
	}
	return row.AnyTask && spec.GetOn() == "" && !spec.GetAll() && spec.GetPlace() == nil && spec.GetEnvironment() == nil && !IsHook(spec) && !Closed(spec)
}

// IsHook reports whether a task was made by an event or by the failure of another.
func IsHook(spec *wire.Spec) bool {
	return slices.ContainsFunc(spec.GetEnv(), func(kv string) bool {
		return strings.HasPrefix(kv, EnvFailedTask+"=") || strings.HasPrefix(kv, EnvEventKind+"=")
	})
}

// poolObjection is the Objection to a machine that does not serve a task.
func poolObjection(spec *wire.Spec, row *wire.Row) string {
	if spec.GetPool() != "" {
		return "is not in the pool " + spec.Pool
	}
	return "is a worker, and needs --pool " + row.Pool
}

// serving yields the members and workers that serve a task, including those that have left.
func serving(d *directory.View, spec *wire.Spec) iter.Seq2[core.NodeID, *wire.Agreed] {
	return func(yield func(core.NodeID, *wire.Agreed) bool) {
		for _, ids := range [...][]core.NodeID{d.MemberIDs(), d.WorkerIDs()} {
			for _, id := range ids {
				if m := d.Find(id); Serves(spec, m.Row) && !yield(id, m) {
					return
				}
			}
		}
	}
}

// workerOffers reports whether the offer of a worker that serves a task satisfies f.
func workerOffers(d *directory.View, spec *wire.Spec, f func(*wire.Offer) bool) bool {
	return slices.ContainsFunc(d.WorkerIDs(), func(id core.NodeID) bool {
		m := d.Find(id)
		return m.State != directory.Left && Serves(spec, m.Row) && f(m.Offer)
	})
}

// EmptyPool reports whether a task names a pool that has no worker now.
func EmptyPool(d *directory.View, spec *wire.Spec) bool {
	return spec.GetPool() != "" && !workerOffers(d, spec, func(*wire.Offer) bool { return true })
}

// checkPool refuses a task whose --on contradicts its pool, or whose pool has no worker and
// cannot get one.
func (s *State) checkPool(spec *wire.Spec) *wire.Verdict {
	if spec.GetPool() != "" && spec.On == OnLeader {
		return refuse(core.CodeUsage, "the leader is in no pool: use either --on %s or --pool", OnLeader)
	}
	if EmptyPool(s.Directory(), spec) && (spec.All || !s.authority.ExpectsWorkers(spec.Pool, s.wall)) {
		return wire.VerdictOf(core.Faultf(core.CodeUnheard, "no worker is in the pool %.80q", spec.Pool).
			WithHint("hb members shows the pools; hb token create --worker POOL lets workers join"))
	}
	if spec.GetOn() == "" && len(spec.GetAmong()) == 0 || spec.Pool == "" && !s.directory.HasWorkers() {
		return nil
	}
	for _, m := range s.directory.All() {
		if m.State != directory.Left && !Serves(spec, m.Row) && (isCalled(spec.On, m.Row) || slices.Contains(spec.Among, m.Row.Id)) {
			return refuse(core.CodeDenied, "%s %s", m.Row.Name, poolObjection(spec, m.Row))
		}
	}
	return nil
}

// onceBy is State.OnceBy for the workers of the pool that a task names.
func onceBy(d *directory.View, spec *wire.Spec) string {
	if spec.GetPool() == "" {
		return ""
	}
	for _, m := range serving(d, spec) {
		if m.Offer.GetRunOnce() && !DefinitionOf(spec, m.Offer).GetIdempotent() {
			return m.Row.Name
		}
	}
	return ""
}

// DefinitionOf returns the definition in an offer that a spec names, or nil.
func DefinitionOf(spec *wire.Spec, o *wire.Offer) *wire.Definition {
	for _, d := range o.GetTasks() {
		if len(spec.GetArgv()) == 0 && spec.GetPlace() == nil && d.Name == spec.GetName() {
			return d
		}
	}
	return nil
}

// poolOf returns the pool of a machine, which is empty for a member, and whether it is known.
func (s *State) poolOf(id core.NodeID) (pool string, known bool) {
	if c, ok := s.authority.Admitted(id); ok {
		return c.Worker.GetPool(), true
	}
	m, ok := s.directory.Member(id)
	return m.GetRow().GetPool(), ok
}

// checkAdmit refuses a join that would change the role or pool of an ID, rename a worker, or let
// a worker displace a machine outside its pool.
func (s *State) checkAdmit(a *wire.Admit, t *wire.JoinToken) *wire.Verdict {
	id, pool := core.NodeID(a.Node), t.Worker.GetPool()
	if was, known := s.poolOf(id); known && was != pool {
		return wire.VerdictOf(core.Faultf(core.CodeBadInput, "this machine is %s, but the token is for %s", roleText(was), roleText(pool)).
			WithHint("run hb leave here, and join again"))
	}
	if pool == "" && a.Ephemeral {
		return refuse(core.CodeBadInput, "an ephemeral worker needs a token for workers")
	}
	if pool == "" {
		return nil
	}
	old, admitted := s.authority.Admitted(id)
	holder, _ := s.holderOf(a.Name, id)
	switch theirs, taken := s.poolOf(holder); {
	case admitted && old.Name != a.Name:
		return refuse(core.CodeDenied, "this worker has joined as %s, and cannot change its name", old.Name)
	case taken && theirs != pool:
		return wire.VerdictOf(core.Faultf(core.CodeBadInput, "the name %s is taken by a machine outside the pool %s", a.Name, pool).
			WithHint("choose another name with --name"))
	case !admitted && !taken && !(Pools{s}).admitsWorker(pool):
		return refuse(core.CodeDenied, "the cluster has %d workers, and admits no more", MaxWorkers)
	}
	return nil
}

func roleText(pool string) string {
	if pool == "" {
		return "a member"
	}
	return "a worker of the pool " + pool
}

// WorkerRow returns the row that the directory keeps of a worker. Its credential decides the name
// and the pool, whatever was proposed.
func WorkerRow(c *wire.Credential, proposed *wire.Row) *wire.Row {
	return &wire.Row{
		Id: c.Node, Name: c.Name, Pool: c.Worker.Pool, AnyTask: c.Worker.AnyTask,
		Instance: proposed.Instance, Version: proposed.Version, Features: proposed.Features, Tags: proposed.Tags,
		Mark: proposed.Mark, Copy: proposed.Copy,
	}
}

// applyDrain applies a Drain, and remembers whether only the worker itself wants it. A worker cannot
// undo or weaken the drain of an administrator or of a rolling run.
func (s *State) applyDrain(o *Outcome, c *wire.Drain) {
	id := core.NodeID(c.GetNode())
	old := s.directory.Find(id)
	imposed := old.GetDrained() && !old.OwnDrain
	switch {
	case c.GetOwn() && imposed && !c.On:
		o.Verdict = refuse(core.CodeDenied, "%s was drained from a member, so it cannot resume itself", old.Row.Name)
		o.Verdict.Hint = "on a member: hb resume " + old.Row.Name
		return
	case c.GetOwn() && c.On && old.GetEvict():
		return
	}
	s.drain(o, c)
	if m, own := s.directory.Find(id), c.GetOwn() && c.On && !imposed; o.Verdict == nil && directory.IsWorker(m) && m.OwnDrain != own {
		m = proto.CloneOf(m)
		m.OwnDrain = own
		s.setMember(m)
	}
}
