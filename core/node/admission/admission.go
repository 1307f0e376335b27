// Package admission lets machines into the cluster, and renews their certificates.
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
)

// Host is what the part needs of its node.
type Host interface {
	// SaveCertificate stores this node's next certificate (DER), and uses it from now on.
	SaveCertificate([]byte)
}

// Options configures the part.
type Options struct {
	// Notary is nil on a node without credentials.
	Notary Notary
	// CertifiedUntil is the Unix time in nanoseconds at which this node's certificate expires.
	CertifiedUntil int64
	// RenewBefore is how long before that it asks for the next.
	RenewBefore time.Duration
}

// A Part is a node's part in letting machines in. Any member takes an Enroll
// and proposes an Admit; the log judges it; a voter that holds the authority's key
// makes the certificate, which the log brings to whoever waits for it. The same
// way each member gets its next certificate, and each new voter the key.
type Part struct {
	view    cluster.View
	out     cluster.Out
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
	opts    Options

	opened  []byte       // the sealed key that the notary has open; empty: none
	look    core.Instant // when there may be something to do
	until   int64        // Unix time at which this node's own certificate ends; 0: it has none
	asked   core.Instant // when it last asked for another; 0: never
	ended   bool         // it was said that it has ended
	refused string       // what the notary last complained of
	flying  int          // proposals of its own that are on their way
}

// New returns the part.
func New(env part.Env, host Host, o Options) *Part {
	return &Part{view: env.View, out: env.Out, clients: env.Clients, commit: env.Commit, host: host, opts: o, until: o.CertifiedUntil}
}

// Applied takes note of a command about certificates or the authority's key.
func (n *Part) Applied(o *ledger.Outcome) {
	if touchesAdmission(o.Command) {
		n.look = n.view.Now()
	}
}

// LedgerReplaced has the credentials checked again.
func (n *Part) LedgerReplaced() { n.look = n.view.Now() }

// Led has a new leader check who waits for a certificate.
func (n *Part) Led() { n.look = n.view.Now() }

// VotersChanged has the authority's key follow the votes.
func (n *Part) VotersChanged() { n.look = n.view.Now() }

// CertifiedUntil returns the Unix time in nanoseconds at which this node's certificate
// expires, or 0 if it has none.
func (n *Part) CertifiedUntil() int64 { return n.until }

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forAdmission()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forAdmission() {}

// Handle answers an open request, now or later.
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Enroll:
		n.enroll(id, q)
	case Readmit:
		n.readmit(id, q)
	case Certified:
		n.certified(q.Until)
		n.clients.Reply(id, nil)
	case TryEnroll:
		n.tryEnroll(id, q)
	case GetTokens:
		n.askTokens(id)
	case ChangeToken:
		n.changeToken(id, q)
	default:
		panic(fmt.Sprintf("admission: no handler for %T", q))
	}
}
