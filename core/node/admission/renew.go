package admission

import (
	"time"

	"hb/core"
	"hb/core/node/commit"
	"hb/core/wire"
)

// renewRetry is the interval between requests for a new certificate.
const renewRetry = time.Minute

// ownCertificate is the state of this node's certificate.
type ownCertificate struct {
	expires      int64 // Unix time in nanoseconds; 0 if the node has no certificate
	renewBefore  time.Duration
	askedAt      core.Instant // when the node last proposed a renewal, or 0
	expiryLogged bool
}

// CertifiedUntil returns the Unix time in nanoseconds at which this node's certificate
// expires, or 0 if it has none.
func (p *Part) CertifiedUntil() int64 { return p.own.expires }

// Expired returns a message and a hint if this node's certificate has expired, and empty
// strings otherwise. That happens to a node that was asleep or cut off for long, and no
// member then opens a stream to it or accepts one from it. The node keeps running, because
// its clock may be what is wrong.
func (p *Part) Expired() (why, hint string) {
	if !p.isExpired() {
		return "", ""
	}
	return "this node's certificate expired at " + core.Stamp(p.own.expires),
		"the node asks the other members for a new one; if none answers, stop the node and type hb join TOKEN, which keeps its ID; if this machine's clock is wrong, set it"
}

func (p *Part) isExpired() bool {
	return p.own.expires != 0 && p.view.WallOffset() != 0 && p.validFor() <= 0
}

// validFor returns the time until this node's certificate expires.
func (p *Part) validFor() time.Duration { return time.Duration(p.own.expires - p.view.Wall()) }

// Certified reports that the driver has got a certificate for this node outside the log,
// which expires at the Unix time Until, in nanoseconds. The answer is nil.
type Certified struct {
	request
	Until int64
}

// adoptCertificate records a certificate that is not in the log, and lets the node ask for
// the next one through the log at once.
func (p *Part) adoptCertificate(until int64) {
	p.own.expires, p.own.askedAt = until, 0
	p.checkWithin(0)
}

// checkOwnCertificate saves a later certificate that the log has for this node, or else
// replaces one that has expired or will soon.
func (p *Part) checkOwnCertificate() {
	c, known := p.view.Ledger().Authority().Credential(p.view.ID())
	if p.own.expires == 0 || !known {
		return
	}
	if len(c.Certificate) > 0 && c.UntilNanos > p.own.expires {
		p.own.expires = c.UntilNanos
		p.host.SaveCertificate(c.Certificate)
		p.out.Log(false, "this node's certificate was renewed and is valid until "+core.Stamp(p.own.expires))
		return
	}
	if p.isExpired() && p.certifySelf(c) {
		return
	}
	p.watchExpiry()
	p.renewIfDue(c)
}

// certifySelf signs and saves a certificate for this node, and reports whether it could.
// After the whole cluster was off, there is no member that the node could ask.
func (p *Part) certifySelf(c *wire.Credential) bool {
	if !p.hasCAKey() {
		return false
	}
	certificate, until, err := p.notary.Certify(c, p.view.ClusterWall())
	if err != nil {
		p.notaryFailed("no certificate for this node", err)
		return false
	}
	p.host.SaveCertificate(certificate)
	p.out.Log(false, "this node's certificate had expired; it has made itself a new one, valid until "+core.Stamp(until))
	p.adoptCertificate(until)
	return true
}

// watchExpiry schedules a check for when the certificate expires, and logs the expiry once.
func (p *Part) watchExpiry() {
	switch why, hint := p.Expired(); {
	case why == "":
		p.own.expiryLogged = false
		p.checkWithin(p.validFor())
	case !p.own.expiryLogged:
		p.own.expiryLogged = true
		p.out.Log(true, why+", so other members refuse its connections; "+hint)
	}
}

// renewIfDue proposes a renewal if this node's certificate, or the one in its credential c,
// expires soon. A credential without a certificate is waiting for the signer already.
func (p *Part) renewIfDue(c *wire.Credential) {
	renewAt := min(p.own.expires, c.UntilNanos) - int64(p.own.renewBefore)
	if p.view.WallOffset() == 0 || len(c.Certificate) == 0 || p.view.Wall() < renewAt {
		return
	}
	p.checkWithin(renewRetry)
	now := p.view.Now()
	if p.own.askedAt != 0 && now < p.own.askedAt.Add(renewRetry) {
		return
	}
	p.own.askedAt = now
	recertify := &wire.Recertify{Node: uint64(p.view.ID()), UntilNanos: c.UntilNanos}
	p.commit.Propose(&wire.Command{Body: &wire.Command_Recertify{Recertify: recertify}}, func(commit.Result) {})
}
