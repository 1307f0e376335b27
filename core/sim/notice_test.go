package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hb/core"
	"hb/core/node"
	"hb/core/node/lifecycle"
	"hb/core/node/status"
)

// told is when each host told its client of an event, by kind and subject.
type told map[[2]string][]time.Duration

// listen follows the events of all hosts, and the log of none: the referee would have those
// that do not vote follow it closely.
func listen(w *World) told {
	all := told{}
	for i, h := range w.hosts {
		for _, id := range sortedKeys(h.calls) {
			w.leave(h.calls[id])
		}
		w.Ask(i, status.FollowEvents{Follow: true, FromNow: true}).each = func(body any) {
			if rec, is := body.(node.Record); is {
				key := [2]string{rec.Kind, rec.Subject}
				all[key] = append(all[key], w.now)
			}
		}
	}
	return all
}

// votes reports whether a host does.
func votes(w *World, host int) bool {
	part := w.Node(host).Part()
	return slices.Contains(part.Voters, part.Raft)
}

// Heartbeats alone tell the last of sixty that the log has grown after some seconds.
func TestAllMembersTellOfAnEventAtTheSameTime(t *testing.T) {
	const all = 60
	w := startCluster(t, 1, all)
	pass(t, w, 20*time.Second)
	told := listen(w)
	pass(t, w, 20*time.Second)
	lead, voter, reader := w.Leader(), 0, 0
	for i := range w.hosts {
		if !votes(w, i) {
			reader = i
		} else if i != lead {
			voter = i
		}
	}
	id := func(i int) core.NodeID { return w.Node(i).ID() }
	happens := func(kind string, who, by int, do func()) {
		t.Helper()
		key := [2]string{kind, w.hosts[who].name}
		do()
		until(t, w, 30*time.Second, func() bool { return len(told[key]) >= by })
		if took := told[key][by-1] - told[key][0]; took > 500*time.Millisecond {
			t.Errorf("%v: the last of %d members tells of it %v after the first", key, by, took)
		}
		pass(t, w, 10*time.Second)
	}
	happens("drained", reader, all, func() { w.Ask(lead, lifecycle.Drain{Node: id(reader), On: true, KillAfter: -1}) })
	happens("agreed-down", reader, all-1, func() { w.Kill(reader) })
	happens("agreed-up", reader, all-1, func() { w.Restart(reader) })
	happens("leader", voter, all-1, func() { w.Ask(lead, lifecycle.TransferLeader{To: id(voter)}) })
	happens("agreed-down", voter, all-2, func() { w.Kill(voter) })
}

// Also after a start, when a node reads in its log of a vote before it reads whose that is.
func TestTheVotersAreToldByTheirNamesAndNotInTheMidstOfAChange(t *testing.T) {
	w := startCluster(t, 3, 4)
	pass(t, w, 20*time.Second)
	for i := range w.hosts {
		w.Kill(i)
		w.Restart(i)
		pass(t, w, 10*time.Second)
	}
	for i := range w.hosts {
		told := 0
		for _, reply := range w.Ask(i, status.FollowEvents{}).all(t, w) {
			if rec, is := reply.(node.Record); is && rec.Kind == "voters" {
				if names := strings.Fields(strings.Trim(rec.Detail, "[]")); len(names) != 3 || len(rec.Detail) > len("[n1 n2 n3]") {
					t.Errorf("%s tells of the voters %s", w.hosts[i].name, rec.Detail)
				}
				told++
			}
		}
		if told == 0 {
			t.Errorf("%s tells of no voters", w.hosts[i].name)
		}
	}
}

// all waits for the last answer of a call, and gives them all.
func (c *Call) all(t *testing.T, w *World) []any {
	t.Helper()
	until(t, w, 10*time.Second, func() bool { return c.Done })
	return c.Replies
}
