package admission

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// Notary is what can be done with the private key of the cluster's authority, for
// a voter that holds it. A driver gives one to a node with credentials. It may
// take as long as a signature does.
type Notary interface {
	// Open takes the key up: as the log has it, sealed to this node's own.
	Open(authority, sealed []byte) error
	// Close puts it away.
	Close()
	// Certify makes a member's certificate, at a Unix time in nanoseconds, and
	// says when it ends.
	Certify(c *wire.Credential, wall int64) (certificate []byte, until int64, err error)
	// SealFor seals the key to another voter's wrapping key.
	SealFor(wrap []byte) ([]byte, error)
}

const (
	// certifyLimit is how long whoever was let in waits for its certificate.
	certifyLimit = 4 * time.Second
	// certifyAgain is how long the notary is left alone after a complaint.
	certifyAgain = 2 * time.Second
	// renewLook is how often a member looks at the end of its certificate, and
	// renewAgain how often it asks for another.
	renewLook  = time.Hour
	renewAgain = time.Minute
)

// touchesAdmission says whether an outcome may leave something to be done here.
func touchesAdmission(c *wire.Command) bool {
	switch c.GetBody().(type) {
	case *wire.Command_Admit, *wire.Command_Certify, *wire.Command_Recertify, *wire.Command_Entrust:
		return true
	}
	return false
}

// Advance does what there is to do about certificates and the key.
func (n *Part) Advance() {
	if n.opts.Notary == nil || !n.view.Self().Joined || n.view.Now() < n.look {
		return
	}
	n.look = n.view.Now().Add(renewLook)
	n.keepKey()
	n.keepCertificate()
	if n.flying == 0 && n.signs() {
		n.certifyPending()
		n.entrustVoters()
	}
}

// lookSoon has keepAdmission look again after a while, or earlier.
func (n *Part) lookSoon(after time.Duration) {
	n.look = core.Earlier(n.look, n.view.Now().Add(after))
}

// Next is when keepAdmission has something to do.
func (n *Part) Next() core.Instant {
	if n.opts.Notary == nil || !n.view.Self().Joined {
		return core.Never
	}
	return n.look
}

// keepKey opens the authority's key while this node votes and the log has it for
// this node, and else puts it away.
func (n *Part) keepKey() {
	c, _ := n.view.Ledger().Credential(n.view.ID())
	sealed := c.GetAuthority()
	if !n.view.Votes() {
		sealed = nil
	}
	if bytes.Equal(sealed, n.opened) {
		return
	}
	n.opts.Notary.Close()
	n.opened = nil
	if len(sealed) == 0 {
		return
	}
	if err := n.opts.Notary.Open(n.view.Ledger().Authority(), sealed); err != nil {
		n.complainOfNotary("this node cannot open the key of the cluster's certificate authority", err)
		return
	}
	n.opened = sealed
}

// complainOfNotary tells a fault of the notary, once, and has it asked again.
func (n *Part) complainOfNotary(what string, err error) {
	n.lookSoon(certifyAgain)
	if text := fmt.Sprintf("%s: %v", what, err); text != n.refused {
		n.refused = text
		n.out.Log(true, text)
	}
}

// keepCertificate has the driver keep a later certificate that the log brings, and
// asks for one in time.
func (n *Part) keepCertificate() {
	c, known := n.view.Ledger().Credential(n.view.ID())
	if n.until == 0 || !known {
		return
	}
	if len(c.Certificate) > 0 && c.UntilNanos > n.until {
		n.until = c.UntilNanos
		n.host.SaveCertificate(c.Certificate)
		n.out.Log(false, "this node's certificate was renewed and is valid until "+core.Stamp(n.until))
		return
	}
	if why, _ := n.Expired(); why != "" && n.certifyItself(c) {
		return
	}
	n.tellEnd()
	if n.view.WallOffset() == 0 || len(c.Certificate) == 0 || n.view.Wall() < min(n.until, c.UntilNanos)-int64(n.opts.RenewBefore) {
		return
	}
	n.lookSoon(renewAgain)
	if n.asked != 0 && n.view.Now() < n.asked.Add(renewAgain) {
		return
	}
	n.asked = n.view.Now()
	ask := &wire.Recertify{Node: uint64(n.view.ID()), UntilNanos: c.UntilNanos}
	n.commit.Propose(&wire.Command{Body: &wire.Command_Recertify{Recertify: ask}}, func(commit.Result) {})
}

// Expired says that this node's certificate has ended, and what to do about
// it; empty while it holds. A node that was cut off for long, or slept, finds
// itself so: nobody opens a stream to it or takes one from it. It goes on, since
// the clock may be what is wrong.
func (n *Part) Expired() (why, hint string) {
	left := time.Duration(n.until - n.view.Wall())
	if n.until == 0 || n.view.WallOffset() == 0 || left > 0 {
		return "", ""
	}
	return "this node's certificate expired at " + core.Stamp(n.until),
		"the node asks the other members for a new one; if none answers, stop the node and type hb join TOKEN, which keeps its ID; if this machine's clock is wrong, set it"
}

// tellEnd logs that, once, and has it looked at when it is due.
func (n *Part) tellEnd() {
	why, hint := n.Expired()
	switch {
	case why == "":
		n.ended = false
		n.lookSoon(time.Duration(n.until - n.view.Wall()))
	case !n.ended:
		n.ended = true
		n.out.Log(true, why+", so other members refuse its connections; "+hint)
	}
}

// signs says whether this node is the one to make certificates: the leader, or
// while that does not hold the key, the first voter that does and lives. If two
// think so, the log takes the first.
func (n *Part) signs() bool {
	leader := n.view.Leader().ID
	if len(n.opened) == 0 || leader == 0 {
		return false
	}
	if c, _ := n.view.Ledger().Credential(leader); leader == n.view.ID() || len(c.GetAuthority()) > 0 {
		return leader == n.view.ID()
	}
	for _, c := range n.view.Ledger().Credentials() {
		id := core.NodeID(c.Node)
		row, seen := n.view.Table().Get(id)
		if len(c.Authority) > 0 && seen && row.Living() {
			return id == n.view.ID()
		}
	}
	return false
}

// certifyPending makes the certificates that somebody waits for.
func (n *Part) certifyPending() {
	for _, c := range n.view.Ledger().Credentials() {
		if len(c.Certificate) > 0 {
			continue
		}
		certificate, until, err := n.opts.Notary.Certify(c, n.view.ClusterWall())
		if err != nil {
			n.complainOfNotary("this node cannot make a certificate for "+c.Name, err)
			continue
		}
		made := &wire.Certify{Node: c.Node, SignKey: c.SignKey, Certificate: certificate, UntilNanos: until}
		n.proposeOwn(&wire.Command{Body: &wire.Command_Certify{Certify: made}})
	}
}

// entrustVoters seals the authority's key to voters that do not have it, and takes
// it from members that do not vote any more.
func (n *Part) entrustVoters() {
	for _, c := range n.view.Ledger().Credentials() {
		raft, _ := n.view.RaftOf(core.NodeID(c.Node))
		votes := slices.Contains(n.view.Log().Voters(), raft)
		if votes == (len(c.Authority) > 0) {
			continue
		}
		trust := &wire.Entrust{Node: c.Node, WrapKey: c.WrapKey}
		if votes {
			sealed, err := n.opts.Notary.SealFor(c.WrapKey)
			if err != nil {
				n.complainOfNotary("this node cannot encrypt the key of the cluster's certificate authority for "+c.Name, err)
				continue
			}
			trust.Sealed = sealed
		}
		n.proposeOwn(&wire.Command{Body: &wire.Command_Entrust{Entrust: trust}})
	}
}

// proposeOwn proposes what nobody here waits for, and looks again what came of it.
func (n *Part) proposeOwn(c *wire.Command) {
	n.flying++
	n.commit.Propose(c, func(commit.Result) {
		n.flying--
		n.lookSoon(0)
	})
}
