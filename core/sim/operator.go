package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/node/keys"
	"hb/core/node/lifecycle"
	"hb/core/node/locks"
	"hb/core/node/probe"
	"hb/core/node/replicas"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/work"
	"hb/core/wire"
)

const (
	// operatorPause is the mean time between two requests of the operator.
	operatorPause = 600 * time.Millisecond
	// operatorPatience is how long the operator stays with a request that never ends.
	operatorPatience = 2 * time.Second
	// leaderWatchInterval is how often the operator looks for a new leader.
	leaderWatchInterval = 5 * time.Millisecond
	// adminLimit is how long a request may take in a healthy cluster.
	adminLimit = 30 * time.Second
	// steadyAfter is how long a new leader watches an unsteady member before it has it up again.
	steadyAfter = 30 * time.Second
)

// An operator makes the kinds of requests that the crowd and the lockers do not, so
// that a run uses all of them.
type operator struct {
	w    *World
	luck *rand.Rand
	deck []func(*host) node.Request // what is left of the current round
}

// startOperator has an operator work for as long as there are faults.
func (w *World) startOperator() *operator {
	o := &operator{w: w, luck: w.chance("operator")}
	w.after(time.Second, o.next)
	o.watchLeader(-1)
	return o
}

// next makes one request, without waiting for the one before. Each round has every
// kind once, in random order.
func (o *operator) next() {
	w := o.w
	if w.crowd.calm {
		return
	}
	w.after(time.Duration(o.luck.ExpFloat64()*float64(operatorPause)), o.next)
	if len(o.deck) == 0 {
		o.deck = append(o.queries(), o.changes()...)
		o.luck.Shuffle(len(o.deck), func(i, j int) { o.deck[i], o.deck[j] = o.deck[j], o.deck[i] })
	}
	h := w.hosts[o.luck.IntN(len(w.hosts))]
	request := o.deck[0](h)
	o.deck = o.deck[1:]
	call := w.ask(h, request, func(c *Call) {
		if a, ok := c.Answer().(tasks.Submitted); ok {
			w.crowd.tasks = append(w.crowd.tasks, a.Task)
		}
		if f := c.Fault(); f != nil && f.Code == core.CodeInternal {
			w.fail("clients get sensible answers", "%T: %s", c.Body, f)
		}
	})
	patience := clientPatience
	switch request.(type) {
	case status.FollowLog, status.FollowEvents, status.Await, tasks.ListEnded, replicas.Next:
		patience = operatorPatience
	}
	w.after(patience, func() { w.leave(call) })
}

// watchLeader asks each new leader who leads, and then the one before it. A leader that does
// not know yet that it was deposed exists only for moments, which random reads rarely meet.
func (o *operator) watchLeader(before int) {
	w := o.w
	if w.crowd.calm {
		return
	}
	leader := w.Leader()
	switch {
	case leader < 0:
		leader = before
	case leader != before && before >= 0:
		w.ask(w.hosts[leader], status.GetLeader{}, func(*Call) { w.Ask(before, status.GetLeader{}) })
	}
	w.after(leaderWatchInterval, func() { o.watchLeader(leader) })
}

func always(q node.Request) func(*host) node.Request {
	return func(*host) node.Request { return q }
}

// queries returns the requests that change nothing.
func (o *operator) queries() []func(*host) node.Request {
	coin := func() bool { return o.luck.IntN(2) == 0 }
	stranger := &wire.Admit{Node: 42, Name: "stranger", Token: []byte("guessed")}
	return []func(*host) node.Request{
		always(status.GetMembers{Agreed: coin()}), always(status.Get{}), always(status.GetFigures{}), always(work.GetLoad{}),
		always(status.GetVoters{}), always(status.GetPositions{}), always(node.GetSnapshot{Stale: coin()}),
		always(status.FollowEvents{FromNow: coin(), Follow: coin()}),
		always(status.Await{Conditions: []node.Condition{{Kind: "ready"}, {Kind: "members", N: uint64(len(o.w.hosts))}}}),
		always(keys.Get{}), always(admission.GetTokens{}), always(locks.List{}), always(tasks.ListSchedules{}),
		always(tasks.GetBlobs{}), always(tasks.GetRetention{Brief: coin()}), always(probe.Mesh{}),
		always(replicas.List{}), always(replicas.Next{Name: "shifts"}),
		always(admission.Enroll{Admit: stranger, SkipRead: coin()}), always(admission.TryEnroll{Admit: stranger}), always(admission.Readmit{Admit: stranger}),
		func(*host) node.Request { return status.FollowLog{From: o.w.referee.log.end(), Follow: coin()} },
		func(*host) node.Request { return probe.Target{Node: o.member()} },
		func(*host) node.Request { return tasks.ListElements{Task: o.task()} },
		func(*host) node.Request { return tasks.ListRetries{Original: o.task()} },
		func(*host) node.Request { return tasks.ListEnded{Task: o.task()} },
		func(*host) node.Request { return tasks.ListStarted{Task: o.task(), Elements: []uint32{1, 2}} },
		func(*host) node.Request { return work.GetRuns{Tasks: []core.TaskID{o.task(), o.task()}} },
		func(*host) node.Request {
			return tasks.Explain{Spec: &wire.Spec{Name: "job", Argv: []string{Work, "1s"}}}
		},
	}
}

// changes returns the requests that change something, but leave the members and the
// number of voters as the faults expect them.
func (o *operator) changes() []func(*host) node.Request {
	token := fmt.Appendf(nil, "%05x", o.luck.IntN(1<<20))
	create := &wire.CreateToken{Id: token, Hash: make([]byte, 32), TtlNanos: int64(time.Minute)}
	list := []func(*host) node.Request{
		always(keys.Rotate{}), always(lifecycle.ResumeCluster{}),
		always(replicas.Change{Command: &wire.ChangeStateMachine{Name: "shifts", Change: &wire.ChangeStateMachine_Batch{
			Batch: &wire.Batch{Writer: o.luck.Uint64() | 1, Number: 1, Data: token},
		}}}),
		always(node.SetTags{Set: map[string]string{"shift": string(token)}}),
		always(admission.ChangeToken{Command: &wire.Command{Body: &wire.Command_CreateToken{CreateToken: create}}}),
		func(*host) node.Request { return o.w.retry(o.task()) },
		func(h *host) node.Request { return node.Moved{Addr: h.addr} },
		func(*host) node.Request { return node.GetFound{} },
		func(h *host) node.Request { return admission.Certified{Until: h.until} },
	}
	if !o.w.options.Faults.none() { // without faults, a run must keep its leader
		list = append(list, always(lifecycle.TransferLeader{}))
	}
	return list
}

// task returns an acknowledged task, or an unknown one while there is none.
func (o *operator) task() core.TaskID {
	tasks := o.w.crowd.tasks
	if len(tasks) == 0 {
		return core.TaskID{1}
	}
	return tasks[o.luck.IntN(len(tasks))]
}

// retry returns the request that submits a task again. If that is not possible, it only asks for the task.
func (w *World) retry(id core.TaskID) node.Request {
	as := w.mintTask()
	t := w.Task(id)
	if t == nil {
		return tasks.Get{Task: id}
	}
	spec, fault := tasks.WholeRetrySpec(t)
	if fault != nil {
		return tasks.Get{Task: id}
	}
	original := ledger.OriginalOf(t)
	spec.Retry = &wire.Retry{Of: t.Id, Original: original[:], ByOwnerOrAdmin: true}
	return tasks.Submit{Task: as, Spec: spec, Schedule: t.Schedule, NameGiven: t.NameGiven}
}

// member returns a member, or an unknown ID while there is none.
func (o *operator) member() core.NodeID {
	if l := o.w.referee.ledger; l != nil && len(l.Directory().Members()) > 0 {
		members := l.Directory().Members()
		return core.NodeID(members[o.luck.IntN(len(members))].Row.Id)
	}
	return 1
}

// shrink ends a run with the requests that cannot be taken back: it deletes a task,
// changes the voters, has one member leave and forgets another. The rest must go on.
func (o *operator) shrink() {
	w := o.w
	if len(w.hosts) < 5 || w.broken != nil {
		return
	}
	order := o.luck.Perm(len(w.hosts))
	stays, leaves, forgotten := order[0], order[1], order[2]
	o.request(stays, tasks.Delete{Task: o.task()})
	o.clearWishes(stays)
	o.require(stays, node.SetVoters{Target: 3 + 2*o.luck.IntN(2)})
	if w.broken != nil {
		return
	}
	o.require(stays, node.SetVote{Node: w.Node(stays).ID(), Vote: directory.VoteWanted})
	w.hosts[leaves].asked = true
	o.require(leaves, lifecycle.ResultsRead{})
	o.require(leaves, lifecycle.Leave{})
	o.awaitVoters(stays)
	if w.broken != nil {
		return
	}
	id := w.Node(forgotten).ID()
	w.Foresee(forgotten, core.CodeBadInput)
	o.require(forgotten, node.Forgotten{Why: core.Faultf(core.CodeBadInput, "forgotten")})
	o.require(stays, node.Forget{Node: id, Force: true})
	o.require(stays, node.AppendNote{Text: []byte("the last note")})
}

// clearWishes takes back the promotions and demotions that were made during the faults.
func (o *operator) clearWishes(at int) {
	for _, m := range o.w.referee.ledger.Directory().Members() {
		if directory.Vote(m.Vote) != directory.VoteAuto && m.State != directory.Left {
			o.require(at, node.SetVote{Node: core.NodeID(m.Row.Id)})
		}
	}
}

// awaitVoters waits until every voter that a host knows of runs, so that any one may be
// stopped. A voter that has lost its log is replaced only after a while.
func (o *operator) awaitVoters(at int) {
	w := o.w
	missing := func(raft core.RaftID) bool {
		return !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.up() && w.Node(h.i).Part().Raft == raft })
	}
	limit := adminLimit
	unsteady := func(m *wire.Agreed) bool { return m.State == directory.Down && m.Reason == ledger.Unsteady }
	if slices.ContainsFunc(w.referee.ledger.Directory().Members(), unsteady) {
		limit += steadyAfter
	}
	for end := w.now + limit; w.broken == nil; _ = w.For(100 * time.Millisecond) {
		part := w.Node(at).Part()
		if !part.Joint && len(part.Voters) >= 3 && !slices.ContainsFunc(part.Voters, missing) {
			return
		}
		if w.now > end {
			w.fail("voters that are gone are replaced", "%s has the voters %v", w.hosts[at].name, part.Voters)
		}
		if !part.Joint {
			o.forgetReinstalled(at, part.Voters)
		}
	}
}

// forgetReinstalled forgets the voters whose machines have joined again as new members, but only
// if no member is left to take their votes. hb cannot know that they will not return.
func (o *operator) forgetReinstalled(at int, voters []core.RaftID) {
	w := o.w
	current := map[core.NodeID]bool{}
	for _, h := range w.hosts {
		if h.up() && !slices.Contains(voters, w.Node(h.i).Part().Raft) {
			return
		}
		current[w.referee.who[h.i]] = true
	}
	for _, m := range w.referee.ledger.Directory().Members() {
		if id := core.NodeID(m.Row.Id); m.State == directory.Down && !current[id] && slices.Contains(voters, core.RaftID(m.Row.Raft)) {
			o.require(at, node.Forget{Node: id})
		}
	}
}

// request waits for the answer to q.
func (o *operator) request(host int, q node.Request) *Call {
	c := o.w.Ask(host, q)
	if err := o.w.Until(func() bool { return c.Done }, adminLimit); err != nil || c.Lost {
		o.w.fail("every node answers in quiet times", "%s: %T: lost %t, %v", o.w.hosts[host].name, q, c.Lost, err)
	}
	return c
}

// require repeats q until it succeeds; an election may come in between.
func (o *operator) require(host int, q node.Request) {
	for end := o.w.now + adminLimit; o.w.broken == nil; _ = o.w.For(time.Second) {
		f := o.request(host, q).Fault()
		if f == nil {
			return
		}
		if o.w.now > end {
			o.w.fail("a healthy cluster serves its operator", "%s: %T: %s", o.w.hosts[host].name, q, f)
		}
	}
}
