package worker

import (
	"cmp"
	"slices"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/node/cluster"
	"hb/core/node/lifecycle"
	"hb/core/node/requests"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
)

// Denied returns the error for everything that only members can do.
func Denied() *core.Fault {
	return core.Faultf(core.CodeDenied, "this machine is a worker: it runs tasks, but cannot see or change the cluster").
		WithHint("run this on a member, or with hb --via MEMBER; instead of locking or submitting in a task, use --exclusive or --after")
}

// handleRequest answers what concerns this machine alone, and refuses the rest.
func (w *Worker) handleRequest(id uint64, q node.Request) {
	switch q := q.(type) {
	case status.Get:
		w.clients.Reply(id, w.statusView())
	case status.GetFigures:
		w.clients.Reply(id, status.FiguresView{Status: w.statusView(), Drained: w.link.status.GetDrained(), Requests: w.clients.Len(), CertifiedUntil: w.opts.CertifiedUntil})
	case status.GetMembers:
		w.clients.Reply(id, w.membersView(q))
	case status.Await:
		w.await(id, q)
	case node.SetTags:
		w.setTags(id, q)
	case lifecycle.Drain:
		w.drain(id, q)
	case lifecycle.Leave:
		w.leave(id, q)
	case lifecycle.ConfirmLeave:
		w.end.confirmed = true
		w.clients.Reply(id, nil)
	case lifecycle.ResultsRead:
		w.work.ResultsRead()
		w.end.fetchedUntil = w.now.Add(fetchGap)
		w.clients.Reply(id, nil)
	case values.Get:
		w.readValues(id, q.Keys, false)
	case values.Watch:
		w.readValues(id, q.Keys, q.Follow)
	case tasks.GetBlobs:
		w.clients.Reply(id, tasks.BlobsView{Wanted: w.work.wantedBlobs()})
	case tasks.GetRetention:
		w.clients.Reply(id, tasks.RetentionView{Self: w.opts.ID, Applied: w.retentionIndex(), Now: int64(w.now.Add(w.clock))})
	case admission.Certified:
		w.opts.CertifiedUntil = q.Until
		w.clients.Reply(id, nil)
	case node.Forgotten:
		w.clients.Reply(id, nil)
		w.expel(q.Why)
	default:
		w.clients.Reply(id, Denied())
	}
}

// retentionIndex stands in for the applied index of a member. It is above that of every fence, so
// that no output waits for its record, and it changes with time, so that each sweep looks.
func (w *Worker) retentionIndex() uint64 { return 1<<63 + uint64(w.now) }

func (w *Worker) await(id uint64, q status.Await) {
	if slices.ContainsFunc(q.Conditions, func(c status.Condition) bool { return c.Kind != "ready" }) {
		w.clients.Reply(id, Denied().WithHint("on a worker, hb wait knows only the condition ready"))
		return
	}
	asked := w.now
	w.link.due = min(w.link.due, max(w.now, w.link.heard.Add(searchPause/3)))
	w.wait(id, func() {
		if w.ready() && w.link.heard >= asked {
			w.clients.Reply(id, nil)
		}
	})
}

// wait calls serve after each event, and so at least with each heartbeat, until a request has ended.
func (w *Worker) wait(id uint64, serve func()) {
	w.clients.Wait(&waiter{requests.Pending{ID: id}, serve})
}

type waiter struct {
	requests.Pending
	serve func()
}

// Serve implements requests.Waiter.
func (w *waiter) Serve() core.Instant {
	w.serve()
	return core.Never
}

func (w *Worker) clusterInfo() cluster.Info {
	return cluster.Info{ID: w.opts.Cluster, Name: w.identity.ClusterName, Epoch: core.Epoch(w.identity.Epoch)}
}

func (w *Worker) statusView() status.View {
	l, o := &w.link, &w.opts
	v := status.View{
		ID: o.ID, Name: o.Name, Version: o.Version, Cluster: w.clusterInfo(), Role: cluster.RoleWorker, Pool: l.roster.GetPool(),
		Features: status.FeaturesView{Cluster: core.Features(l.roster.GetFeatures()), Here: o.Features},
		Health:   "healthy", Stress: w.profile.sample.Stress, Uptime: w.now.Sub(w.started), CertifiedUntil: o.CertifiedUntil,
		Work:   status.WorkView{Granted: len(w.work.runner.Fences())},
		Unable: o.Offer.GetUnable(), Unconfined: o.Unconfined, Unlimited: o.Unlimited,
		Faults: status.FaultsView{Unfit: cmp.Or(w.profile.obstacle, l.status.GetRejected())},
	}
	if !w.connected() {
		f := w.noLeader()
		v.Health, v.NoLeaderReason, v.NoLeaderHint = "no-quorum", f.Message, f.Hint
		return v
	}
	v.Term, v.Drained = l.status.Term, l.status.Drained
	v.Leader = cluster.LeaderView{ID: l.leader.id, Name: l.find(l.leader).GetName(), Addr: l.leader.addr, Term: v.Term, Age: w.leaderless()}
	if v.Faults.Unfit != "" {
		v.Health = "degraded"
	}
	return v
}

// membersView describes this worker. The plain list, by which the daemon finds files and renews
// its certificate, also has the members.
func (w *Worker) membersView(q status.GetMembers) any {
	o := &w.opts
	if q.Called != "" && q.Called != o.Name && q.Called != o.ID.String() {
		return Denied()
	}
	self := status.MemberView{
		ID: o.ID, Name: o.Name, Status: core.Alive, Role: cluster.RoleWorker, Pool: w.link.roster.GetPool(), Self: true, RTT: -1,
		Drained: w.link.status.GetDrained(), Load: w.load(), Loaded: true, Version: o.Version, Tags: w.profile.tags, Instance: w.instance, Offer: o.Offer,
	}
	if w.link.status.GetUp() {
		self.Agreed = directory.Up
	}
	v := status.MembersView{Cluster: w.clusterInfo(), Members: []status.MemberView{self}}
	if q.Workers || q.Called != "" {
		return v
	}
	v.Isolated = !w.connected()
	for _, c := range w.link.members {
		m := status.MemberView{ID: core.NodeID(c.Node), Name: c.Name, Addr: w.link.peerOf(c).addr, Status: core.Dead, Role: "member"}
		if c.Up {
			m.Status = core.Alive
		}
		if c.Voter {
			m.Role = "voter"
		}
		v.Members = append(v.Members, m)
	}
	return v
}
