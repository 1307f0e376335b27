package daemon

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/enroll"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/node/status"
	"hb/core/trust/pki"
)

const (
	// readmitEvery is how often a node whose certificate has ended asks for another.
	readmitEvery = 2 * time.Second
	// outcastEvery is how often a node that hears nobody, and whose streams are rejected, asks whether it is a member still,
	// at first; the pauses double up to outcastMost, since whoever it asks may have many to
	// answer.
	outcastEvery = 10 * time.Second
	outcastMost  = 5 * time.Minute
)

// keepAdmitted asks the other members for another certificate while the node's own has
// ended: it was off, or cut off, for long. A voter makes one itself (core/node/admission).
func (d *daemon) keepAdmitted() {
	if d.credentials == nil {
		return
	}
	pause, rejections := outcastEvery, uint64(0)
	for said := ""; ; {
		again := pause
		if own := d.credentials.now.Load(); own.Valid(time.Now()) != nil && !time.Now().Before(own.Begin()) {
			again = readmitEvery
			if why := d.askForCertificate(own.Credentials); why != nil && why.Error() != said {
				said = why.Error()
				d.logger.line(true, fmt.Sprintf("this node's certificate has expired, and no member has renewed it yet: %v", why))
			}
		} else if seen := d.network.guard.Rejections(); seen > rejections && d.hearsNobody() || d.mayBeStranded() {
			rejections = seen
			_ = d.askForCertificate(own.Credentials)
			pause = min(2*pause, outcastMost)
			again = pause*3/4 + rand.N(pause/2)
		} else {
			pause, again = outcastEvery, outcastEvery
		}
		select {
		case <-time.After(again):
		case <-d.ctx.Done():
			return
		}
	}
}

// askForCertificate asks one member after the other, and says why none gave one.
func (d *daemon) askForCertificate(own *pki.Credentials) (why error) {
	why = core.Faultf(core.CodeNoNode, "this node knows no other member")
	for _, at := range d.elsewhere() {
		got, _, err := enroll.Ask(d.ctx, at, enroll.Application{
			Token: pki.Token{CA: pki.FingerprintOf(own.CA)}, Keys: own.Keys, Node: own.Identity.Node, Name: own.Identity.Name,
			Program: d.options.Version, Now: time.Now,
		})
		if gone := (*core.Fault)(nil); errors.As(err, &gone) && ledger.SaysForgotten(gone) {
			<-d.Ask(d.ctx, node.Forgotten{Why: gone})
			return gone
		}
		if err == nil && got.Server != own.Identity.Node && !d.knows(got.Server) && d.mayBeStranded() {
			stranded := core.Faultf(core.CodeBadInput, enroll.Stranded)
			<-d.Ask(d.ctx, node.Forgotten{Why: stranded})
			return stranded
		}
		if err == nil {
			err = d.credentials.renew(d.options.Config.Node.Data, got.Credentials.Certificate)
		}
		if err == nil {
			until := got.Credentials.Identity.Expiry
			d.logger.line(false, fmt.Sprintf("the member at %s has renewed this node's certificate, which is now valid until %s", at, core.Stamp(until.UnixNano())))
			<-d.Ask(d.ctx, admission.Certified{Until: until.UnixNano()})
			return nil
		}
		why = fmt.Errorf("%s: %w", at, err)
	}
	return why
}

// mayBeStranded reports whether this machine could join again by itself, and knows of no leader
// that is in its log.
func (d *daemon) mayBeStranded() bool {
	if _, kept, _ := pki.KeptToken(d.options.Config.Node.Data); !kept {
		return false
	}
	v, is := (<-d.Ask(d.ctx, status.Get{})).Body.(status.View)
	led := v.Leader.Self || slices.Contains(v.Voters, v.Leader.ID) || d.knows(v.Leader.ID)
	return is && !led && v.Applied > 0 && v.Uptime >= outcastEvery
}

// knows reports whether this node's log has a member.
func (d *daemon) knows(id core.NodeID) bool {
	return slices.ContainsFunc(d.otherMembers(), func(m status.MemberView) bool { return m.ID == id && m.Agreed != "" })
}

// hearsNobody reports whether this node is a member that reaches no other: it may have been
// forgotten while it was off. Then nobody takes a stream from it, and only those who know its
// address could tell it.
func (d *daemon) hearsNobody() bool {
	reply := <-d.Ask(d.ctx, status.Get{})
	v, is := reply.Body.(status.View)
	return is && v.Leader.ID == 0 && (v.MembersAlive <= 1 || v.Health == "isolated") && v.Uptime >= outcastEvery
}

// elsewhere returns the addresses at which other members may be: those that discovery has
// found, those of the member table, and the seeds.
func (d *daemon) elsewhere() (addrs []string) {
	found, _ := (<-d.Ask(d.ctx, node.GetFound{})).Body.([]netip.AddrPort)
	view, _ := (<-d.Ask(d.ctx, status.GetMembers{})).Body.(status.MembersView)
	for i := range view.Members {
		if m := &view.Members[i]; !m.Self && m.Status != core.Left && m.Addr.IsValid() && !slices.Contains(found, m.Addr) {
			found = append(found, m.Addr)
		}
	}
	for _, addr := range found {
		addrs = append(addrs, addr.String())
	}
	return append(addrs, d.allSeeds()...)
}
