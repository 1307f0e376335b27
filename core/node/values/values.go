// Package values serves the small values and secrets that users share through the log.
//
// The values are in the ledger, and the part has no state but that of its open watches.
// Its only inputs are the requests [Get], [Set] and [Watch]. The [Host] encrypts secrets.
//
// Invariants:
//   - No answer contains the content of a secret, not even encrypted.
//   - A secret is encrypted before it is proposed.
//   - Nothing is proposed until all members support values.
//   - A Set is answered once this node has applied it, so a client reads its own writes
//     here. The exception is a node that lags for longer than a read may take. Its
//     answer shows the write all the same.
//   - A node that is still copying the log does not show the old values that its ledger
//     passes through.
//   - After its first View, a Watch gets another only if one of its keys has changed.
package values

import (
	"fmt"

	"hb/core"
	"hb/core/node/cluster"
	"hb/core/node/commit"
	"hb/core/node/part"
	"hb/core/node/requests"
	"hb/core/wire"
)

// Host is what the part needs of its node.
type Host interface {
	// Seal returns a command like c whose value is encrypted.
	Seal(c *wire.SetValue) (*wire.SetValue, *core.Fault)
}

// A Part answers the requests about values.
type Part struct {
	view    cluster.View
	clients *requests.Table
	commit  *commit.Pipeline
	host    Host
}

// New returns the part.
func New(env part.Env, host Host) *Part {
	return &Part{view: env.View, clients: env.Clients, commit: env.Commit, host: host}
}

// A Request is a request that the part handles.
type Request interface {
	requests.Request
	forValues()
}

// request makes a Request of the struct that embeds it.
type request struct{ requests.Base }

func (request) forValues() {}

// Handle answers an open request, now or later.
func (p *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Get:
		p.handleGet(id, q)
	case Set:
		p.handleSet(id, q)
	case Watch:
		p.handleWatch(id, q)
	default:
		panic(fmt.Sprintf("values: no handler for %T", q))
	}
}
