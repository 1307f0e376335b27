package admission

import (
	"bytes"
	"time"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/requests"
	"hb/core/wire"
)

// This file keeps machines that nobody has invited out of the log. An Admit is in
// the end judged by the ledger, as part of the log; but whoever can reach a member
// can ask for one, so it is judged before, too, and is only put there if it would
// be carried out: by the member that was asked, and by the leader, since what a
// member proposes may be made up as well. Between that and its place in the log a
// token may still be used up or revoked.

// enroll lets a machine in. Whether its token has ended is judged here by the log's
// time, which may lag, but not by this machine's clock: the leader's decides.
func (n *Part) enroll(id uint64, q Enroll) {
	if fault := n.turnedAway(q.Admit, q.Unread, n.view.Ledger().Wall); fault != nil {
		n.clients.Reply(id, fault)
		return
	}
	n.judgeKnock(q.Admit, n.view.Ledger().Wall, func(refused *core.Fault) {
		if refused != nil {
			n.clients.Reply(id, refused)
			return
		}
		n.proposeAdmit(id, q.Admit)
	})
}

// proposeAdmit has the log let a machine in that nothing here speaks against.
func (n *Part) proposeAdmit(id uint64, admit *wire.Admit) {
	n.commit.ProposeFor(id, &wire.Command{Body: &wire.Command_Admit{Admit: admit}}, func(commit.Result) {
		n.clients.Wait(&enrolling{Pending: requests.Pending{ID: id}, n: n, admit: admit, limit: n.view.Now().Add(certifyLimit)})
	})
}

// tryEnroll judges a machine by the newest that was agreed.
func (n *Part) tryEnroll(id uint64, q TryEnroll) {
	if fault := n.turnedAway(q.Admit, q.Unread, n.view.ClusterWall); fault != nil {
		n.clients.Reply(id, fault)
		return
	}
	n.confirmKnock(q.Admit, n.view.ClusterWall, func(refused *core.Fault) {
		if refused != nil {
			n.clients.Reply(id, refused)
			return
		}
		n.clients.Reply(id, nil)
	})
}

// turnedAway is why a machine is refused before anybody else is asked; nil: it is not.
func (n *Part) turnedAway(a *wire.Admit, unread bool, clock func() int64) *core.Fault {
	if !n.view.Self().Joined {
		return core.Faultf(core.CodeBusy, "%s is not in a cluster itself yet", n.view.Self().Name).WithHint("try again in a moment")
	}
	if v := n.view.Ledger().WouldAdmit(a, clock()); v != nil && unread {
		return asFarAsKnown(v)
	}
	return nil
}

// judgeKnock says why a machine would not be let in, at the time that a clock
// shows; nil if it would. What is known here may be old: before it refuses, a
// majority confirms that it is not.
func (n *Part) judgeKnock(a *wire.Admit, clock func() int64, done func(*core.Fault)) {
	if n.view.Ledger().WouldAdmit(a, clock()) == nil {
		done(nil)
		return
	}
	n.confirmKnock(a, clock, done)
}

// confirmKnock judges a machine by what a majority has agreed on by now.
func (n *Part) confirmKnock(a *wire.Admit, clock func() int64, done func(*core.Fault)) {
	n.commit.Read(func(res commit.ReadIndex) {
		if !res.OK {
			done(n.commit.NoQuorum())
			return
		}
		done(n.view.Ledger().WouldAdmit(a, clock()).Fault())
	})
}

// asFarAsKnown is a refusal that no majority has confirmed.
func asFarAsKnown(v *wire.Verdict) *core.Fault {
	return core.Faultf(core.CodeBusy, "%s, as far as this member knows; it does not ask the others, because it has refused too many requests from this address", v.Message).
		WithHint("try again in a minute, or ask another member")
}

// Screen is the leader's part.
func (n *Part) Screen(c *wire.Command) {
	n.judgeKnock(c.GetAdmit(), n.view.ClusterWall, func(refused *core.Fault) {
		switch {
		case !n.view.Log().Leading():
			n.commit.Redirect(c)
		case refused != nil:
			n.commit.Reject(c, refused)
		default:
			n.commit.Enqueue(c)
		}
	})
}

// Enroll lets a machine in whose keys were proven; answered by an Enrolled
// when its certificate is made. If Unread, a refusal by what this node knows is
// not confirmed by a majority first: whoever asks has been refused too often.
type Enroll struct {
	request
	Admit  *wire.Admit
	Unread bool
}

// TryEnroll is the request whether Enroll would let a machine in; it changes nothing.
// The machine's ID and keys may be left out. Answered by nothing, if it would.
type TryEnroll struct {
	request
	Admit *wire.Admit
	// Unread is that of Enroll.
	Unread bool
}

// Enrolled is what a machine needs that was let in.
type Enrolled struct {
	Certificate []byte // DER
	Cluster     cluster.Info
	Detector    string
	ForgetAfter time.Duration // how long it may be down before it is forgotten; 0: for ever
}

// enrolling is one machine that is let in and waits for its certificate.
type enrolling struct {
	requests.Pending
	n     *Part
	admit *wire.Admit
	limit core.Instant
}

// Serve answers when the log has brought the certificate here.
func (w *enrolling) Serve() core.Instant {
	n := w.n
	c, known := n.view.Ledger().Credential(core.NodeID(w.admit.Node))
	switch {
	case known && len(c.Certificate) > 0 && bytes.Equal(c.SignKey, w.admit.SignKey):
		n.clients.Reply(w.ID, Enrolled{Certificate: c.Certificate, Cluster: n.view.Self().Info(), Detector: n.view.Self().Detector, ForgetAfter: time.Duration(c.ForgetAfterNanos)})
	case n.view.Now() >= w.limit:
		n.clients.Reply(w.ID, core.Faultf(core.CodeNoQuorum, "this machine is let in, but has no certificate yet: no voter with the key of the cluster's certificate authority has made one").
			WithHint("try again with the same token, which counts this machine only once"))
	}
	return w.limit
}
