package identity

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"hb/core"
	"hb/core/daemon/service"
	"hb/core/enroll"
	"hb/core/node"
	"hb/core/node/admission"
	"hb/core/node/status"
	"hb/core/trust/pki"
)

// RenewerOptions configures a Renewer.
type RenewerOptions struct {
	DataDir    string
	Version    string // of hb
	Seeds      func() []string
	Rejections func() uint64                                   // see stream.Guard
	Dial       func(context.Context, string) (net.Conn, error) // see enroll.Application
}

// A Renewer gets a certificate for a node that cannot renew it through the log.
type Renewer struct {
	env         service.Env
	credentials *Credentials
	options     RenewerOptions
}

// NewRenewer returns a Renewer. If c is nil, it does nothing.
func NewRenewer(env service.Env, c *Credentials, o RenewerOptions) *Renewer {
	return &Renewer{env, c, o}
}

const (
	// expiredRetry is how often a node with an expired certificate requests a new one.
	expiredRetry = 2 * time.Second
	// isolatedRetry is how often an isolated node first asks whether it is still a member. The pause
	// doubles up to maxIsolatedRetry.
	isolatedRetry    = 10 * time.Second
	maxIsolatedRetry = 5 * time.Minute
)

// Run requests a certificate from other members while the node's own has expired, or while the
// cluster may have forgotten the node. It returns when the node ends.
func (r *Renewer) Run() {
	if r.credentials == nil {
		return
	}
	pause, rejections := isolatedRetry, uint64(0)
	for logged := ""; ; {
		again := pause
		if own := r.credentials.current.Load(); own.Valid(time.Now()) != nil && !time.Now().Before(own.Begin()) {
			again = expiredRetry
			if why := r.request(own.Credentials); why != nil && why.Error() != logged {
				logged = why.Error()
				r.env.Log(true, fmt.Sprintf("this node's certificate has expired, and no member has renewed it yet: %v", why))
			}
		} else if own.IsWorker() { // it has no log, so it always renews this way
			if time.Until(own.Identity.Expiry) < pki.RenewBefore {
				_ = r.request(own.Credentials) // hb status warns if this keeps failing
				pause = min(2*pause, maxIsolatedRetry)
			}
		} else if seen := r.options.Rejections(); seen > rejections && r.isolated() || r.mayBeStranded() {
			rejections = seen
			_ = r.request(own.Credentials)
			pause = min(2*pause, maxIsolatedRetry)
			again = pause*3/4 + rand.N(pause/2)
		} else {
			pause, again = isolatedRetry, isolatedRetry
		}
		if !r.env.Sleep(again) {
			return
		}
	}
}

// request asks one member after another, and returns the last error if none issues a certificate.
func (r *Renewer) request(own *pki.Credentials) (why error) {
	why = core.Faultf(core.CodeNoNode, "this node knows no other member")
	for _, at := range r.candidates() {
		got, _, err := enroll.Ask(r.env.Context, at, enroll.Application{
			Token: pki.Token{CA: pki.FingerprintOf(own.CA)}, Keys: own.Keys, Node: own.Identity.Node, Name: own.Identity.Name,
			Program: r.options.Version, Now: time.Now, Dial: r.options.Dial,
		})
		if gone := (*core.Fault)(nil); errors.As(err, &gone) && gone.Cause == core.CauseForgotten {
			<-r.env.Ask(r.env.Context, node.Forgotten{Why: gone})
			return gone
		}
		if err == nil && got.Server != own.Identity.Node && !r.knows(got.Server) && r.mayBeStranded() {
			stranded := core.Faultf(core.CodeBadInput, "all members that this node knew have been replaced").WithCause(core.CauseStranded)
			<-r.env.Ask(r.env.Context, node.Forgotten{Why: stranded})
			return stranded
		}
		if err == nil {
			err = r.credentials.SaveCertificate(r.options.DataDir, got.Credentials.Certificate)
		}
		if err == nil {
			until := got.Credentials.Identity.Expiry
			r.env.Log(false, fmt.Sprintf("the member at %s has renewed this node's certificate, which is now valid until %s", at, core.Stamp(until.UnixNano())))
			<-r.env.Ask(r.env.Context, admission.Certified{Until: until.UnixNano()})
			return nil
		}
		why = fmt.Errorf("%s: %w", at, err)
	}
	return why
}

// mayBeStranded reports whether this machine could join again by itself, and knows of no leader
// that is in its log.
func (r *Renewer) mayBeStranded() bool {
	if _, kept, _ := pki.KeptToken(r.options.DataDir); !kept || r.credentials.IsWorker() {
		return false
	}
	v, is := (<-r.env.Ask(r.env.Context, status.Get{})).Body.(status.View)
	led := v.Leader.Self || slices.Contains(v.Voters, v.Leader.ID) || r.knows(v.Leader.ID)
	return is && !led && v.Applied > 0 && v.Uptime >= isolatedRetry
}

// knows reports whether this node's log has a member.
func (r *Renewer) knows(id core.NodeID) bool {
	return slices.ContainsFunc(r.env.OtherMembers(), func(m status.MemberView) bool { return m.ID == id && m.Agreed != "" })
}

// isolated reports whether this node reaches no other member. It may have been forgotten while it
// was off, in which case all members reject its streams.
func (r *Renewer) isolated() bool {
	reply := <-r.env.Ask(r.env.Context, status.Get{})
	v, is := reply.Body.(status.View)
	return is && v.Leader.ID == 0 && (v.MembersAlive <= 1 || v.Health == "isolated") && v.Uptime >= isolatedRetry
}

// candidates returns the addresses at which other members may be: those that discovery has
// found, those of the member table, and the seeds.
func (r *Renewer) candidates() (addrs []string) {
	found, _ := (<-r.env.Ask(r.env.Context, node.GetFound{})).Body.([]netip.AddrPort)
	view, _ := (<-r.env.Ask(r.env.Context, status.GetMembers{})).Body.(status.MembersView)
	for i := range view.Members {
		if m := &view.Members[i]; !m.Self && m.Status != core.Left && m.Addr.IsValid() && !slices.Contains(found, m.Addr) {
			found = append(found, m.Addr)
		}
	}
	for _, addr := range found {
		addrs = append(addrs, addr.String())
	}
	return append(addrs, r.options.Seeds()...)
}
