package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/membership/member"
	"hb/core/node/cluster"
	"hb/core/node/locks"
	"hb/core/node/replicas"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// A log may be below core.Features.Oldest, because the whole cluster was stopped and upgraded, or
// because a member has been down since an older release. This program's commands would be misread
// there. So its leader first raises the level, past any member that is too old, and its other nodes
// hold their requests back until then.
//
// hb 0.12 neither raises the level by itself, nor knows a forced raise. What serves it is at the end
// of this file, and can go with the support for that release.

// raiseToOldest returns the commands that lift the ledger to the oldest level that this node supports.
// The ledger must have applied the whole log.
func raiseToOldest(v cluster.View) []*wire.Command {
	raise := &wire.RaiseFeatures{To: uint32(v.Self().Features.Oldest())}
	var commands []*wire.Command
	switch level, _ := v.Ledger().Directory().Attainable(); {
	case !v.TooOld(level):
	case stopsAtForce(v):
		commands = relabelTooOld(v)
	default:
		raise.Force = true
	}
	return append(commands, &wire.Command{Body: &wire.Command_RaiseFeatures{RaiseFeatures: raise}})
}

// putDownIfTooOld adds a member whose row is too old to down, so that it gets no tasks. It pings the
// member first, because the row may be from before an upgrade.
func (n *Node) putDownIfTooOld(down *wire.MemberDown, m *wire.Agreed, row member.Row) {
	if _, instance := n.presence.LastAck(row.ID); instance != row.Instance || !n.presence.HasAnswered(row) {
		presenceHost{n}.Ping(row)
		return
	}
	down.Ids = append(down.Ids, m.Row.Id)
	down.Instances = append(down.Instances, m.Row.Instance)
}

// wouldBeMisread reports whether the ledger's rules are too old for a request.
func (n *Node) wouldBeMisread(q Request) bool {
	return n.view.LogTooOld() && n.ledger.Features() < n.levelNeeded(q)
}

// errLogTooOld returns the error for a request that has waited in vain for the level to rise.
func (n *Node) errLogTooOld() *core.Fault {
	if n.leader().ID == 0 || len(n.view.TooOldMembers()) > 0 {
		return n.commit.NothingWritten()
	}
	var names []string
	_, holding := n.ledger.Directory().Attainable()
	for _, m := range holding {
		names = append(names, fmt.Sprintf("%s (hb %s)", m.Row.Name, m.Row.Version))
	}
	return core.Faultf(core.CodeBusy, "the cluster's feature level is too low for this request: it is held back by %s", hostlist.Some(names)).
		WithHint("upgrade a voter, which then raises the level; hb voters lists them")
}

// stopsAtForce reports whether a member was last seen with a supported hb that would stop at a forced raise.
func stopsAtForce(v cluster.View) bool {
	for _, m := range v.Ledger().Directory().Members() {
		level := core.Features(m.Row.Features)
		if row, ok := v.Table().Get(core.NodeID(m.Row.Id)); ok && uint32(row.Instance) > m.Row.Instance {
			level = row.Features
		}
		if m.State != directory.Left && !v.TooOld(level) && level < core.FeaturesForcedRaise {
			return true
		}
	}
	return false
}

// relabelTooOld returns commands after which hb 0.12 accepts a plain raise. They write the oldest
// supported level into the rows of the members that are below it.
//
// Only MemberUp changes a row. So a member that is down comes up and goes down again, within one
// entry, and the schedules that would fire for that are paused meanwhile.
func relabelTooOld(v cluster.View) []*wire.Command {
	state := v.Ledger()
	var pauses, changes, resumes []*wire.Command
	for _, sc := range state.Schedules() {
		if !sc.Paused && strings.HasPrefix(sc.Event, "agreed-") {
			pauses = append(pauses, &wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: sc.Name, On: true}}})
			resumes = append(resumes, &wire.Command{Body: &wire.Command_PauseSchedule{PauseSchedule: &wire.PauseSchedule{Name: sc.Name}}})
		}
	}
	for _, m := range state.Directory().Members() {
		if m.State == directory.Left || !v.TooOld(core.Features(m.Row.Features)) {
			continue
		}
		id := core.NodeID(m.Row.Id)
		row := proto.CloneOf(m.Row)
		row.Features = uint32(v.Self().Features.Oldest())
		if holder, taken := state.Directory().UpByName(row.Name); taken && holder != id {
			row.Name = id.String() // another machine has replaced it, and two that are up cannot share a name
		}
		down := &wire.MemberDown{Ids: []uint64{row.Id}, Instances: []uint32{row.Instance}, Reason: m.Reason}
		switch {
		case state.CheckRow(row) != nil: // it has no credential, so it can never come back
			down.Reason = reasonLeft
		case m.Reason == ledger.Overdue: // that reason only follows another
			down.Reason = reasonCrash
		}
		// An uptime of zero would say that the whole cluster has just started.
		up := &wire.MemberUp{Rows: []*wire.Row{row}, UptimeNanos: int64(time.Hour)}
		changes = append(changes, &wire.Command{Body: &wire.Command_MemberUp{MemberUp: up}})
		if down.Reason != "" {
			changes = append(changes, &wire.Command{Body: &wire.Command_MemberDown{MemberDown: down}})
		}
	}
	return slices.Concat(pauses, changes, resumes)
}

// askLeadEvery is how long a voter waits before it asks for the lead, and between two requests. By then
// it has caught up with the log.
const askLeadEvery = 2 * time.Second

// askForLead has a voter ask a leader of hb 0.12 to hand over, if only this program can raise the level.
// It needs no timer, because the leader's heartbeats step a voter.
func (n *Node) askForLead() {
	if !n.view.LogTooOld() {
		return
	}
	leader, known := n.membership.Table().Get(n.leader().ID)
	level, _ := n.ledger.Directory().Attainable()
	stuck := known && leader.Features < core.FeaturesForcedRaise && n.view.TooOld(level)
	switch due := n.voters.askLead; {
	case !stuck || !n.view.Votes():
		n.voters.askLead = 0
	case due == 0:
		n.voters.askLead = n.now.Add(askLeadEvery)
	case n.now >= due:
		n.voters.askLead = n.now.Add(askLeadEvery)
		n.sendTo(leader.ID, &wire.Envelope{Body: &wire.Envelope_Transfer{Transfer: &wire.Transfer{To: uint64(n.self.ID)}}})
	}
}

// levelNeeded returns the level from which the ledger reads a request as it is meant. Members without
// a vote serve the common requests by it, until a voter is upgraded.
func (n *Node) levelNeeded(q Request) core.Features {
	switch q := q.(type) {
	case values.Set:
		return core.FeaturesValues
	case locks.Hold, locks.Move, tasks.Delete:
		return core.FeaturesServices
	case replicas.Change:
		return core.FeaturesFSMVersions
	case tasks.Submit:
		return levelOfSpec(q.Spec)
	case tasks.ReportCopies:
		return core.FeaturesCopyReport
	}
	if n.dependsOnLevel(q) {
		return n.self.Features.Oldest()
	}
	return 0
}

// levelOfSpec is levelNeeded for a task. It does not tell the levels before hb 0.6 apart.
func levelOfSpec(s *wire.Spec) core.Features {
	switch {
	case ledger.CheckRolloutLevel(s, core.FeaturesRollouts-1) != nil:
		return core.FeaturesRollouts
	case s.GetRepetition():
		return core.FeaturesRepetitions
	case len(s.GetLineWeights()) > 0:
		return core.FeaturesLineWeights
	case s.GetParallel() > 0, s.GetTurns() != nil:
		return core.FeaturesRequired
	case s.GetExec():
		return core.FeaturesExec
	case ledger.Closed(s), s.GetSignal() != "", s.GetEnvironment() != nil, s.GetReplicate(), s.GetRetryDelayNanos() != 0:
		return core.FeaturesCheckpoints
	}
	return core.FeaturesBatch
}
