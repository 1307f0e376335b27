package admission

import (
	"fmt"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// checkInterval is the longest time between two checks of the certificates.
const checkInterval = time.Hour

// Host is what the part needs of its node.
type Host interface {
	// SaveCertificate stores this node's next certificate (DER), and uses it from now on.
	SaveCertificate([]byte)
	// ShareUsedUp reports that a pool exceeds its share of a resource.
	ShareUsedUp(pool, resource string)
}

// Options configures the part.
type Options struct {
	// Notary is nil on a node without credentials.
	Notary Notary
	// CertifiedUntil is the Unix time in nanoseconds at which this node's certificate expires.
	CertifiedUntil int64
	// RenewBefore is how long before that the node asks for the next one.
	RenewBefore time.Duration
}

// A Part admits machines, signs certificates, and keeps this node's own valid.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
	notary  Notary

	due      core.Instant // when Advance checks the CA key and the certificates
	own      ownCertificate
	endorsed map[core.NodeID]*wire.Endorsement // accepted ones
	paces    map[source]*pace

	openKey   []byte // the CA key that the notary has open, as sealed in the log, or nil
	lastError string // the last error of the notary that was logged
	inFlight  int    // counts the signer's open proposals
}

// New returns the part.
func New(env part.Env, host Host, o Options) *Part {
	return &Part{
		view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, notary: o.Notary,
		own: ownCertificate{expires: o.CertifiedUntil, renewBefore: o.RenewBefore}, endorsed: map[core.NodeID]*wire.Endorsement{},
		paces: map[source]*pace{},
	}
}

// Applied schedules a check after a command about certificates or the CA key.
func (p *Part) Applied(o *ledger.Outcome) {
	switch o.Command.GetBody().(type) {
	case *wire.Command_Admit, *wire.Command_Certify, *wire.Command_Recertify, *wire.Command_Entrust:
		p.due = p.view.Now()
	}
}

// LedgerReplaced schedules a check of the new ledger's credentials.
func (p *Part) LedgerReplaced() { p.due = p.view.Now() }

// Led makes a new leader check which members wait for a certificate.
func (p *Part) Led() { p.due = p.view.Now() }

// VotersChanged schedules a check of which members hold the CA key.
func (p *Part) VotersChanged() { p.due = p.view.Now() }

// Advance opens or closes the CA key, renews this node's certificate and does the signer's
// work, if a check is due.
func (p *Part) Advance() {
	if !p.enabled() || p.view.Now() < p.due {
		return
	}
	p.due = p.view.Now().Add(checkInterval)
	p.updateCAKey()
	p.checkOwnCertificate()
	if p.inFlight == 0 && p.isSigner() {
		p.certifyPending()
		p.entrustVoters()
	}
}

// Next returns when Advance must be called.
func (p *Part) Next() core.Instant {
	if !p.enabled() {
		return core.Never
	}
	return p.due
}

// enabled reports whether the node is in a cluster with credentials.
func (p *Part) enabled() bool { return p.notary != nil && p.view.Self().Joined }

// checkWithin schedules the next check no later than d from now.
func (p *Part) checkWithin(d time.Duration) { p.due = core.Earlier(p.due, p.view.Now().Add(d)) }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forAdmission()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forAdmission() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Enroll:
		p.handleEnroll(id, q)
	case Readmit:
		p.handleReadmit(id, q)
	case Certified:
		p.adoptCertificate(q.Until)
		p.clients.Reply(id, nil)
	case TryEnroll:
		p.handleTryEnroll(id, q)
	case GetTokens:
		p.handleGetTokens(id)
	case ChangeToken:
		p.handleChangeToken(id, q)
	default:
		panic(fmt.Sprintf("admission: no handler for %T", q))
	}
}
