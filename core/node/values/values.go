// Package values serves the small values and secrets that users share through the log.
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
func (n *Part) Handle(id uint64, q Request) {
	switch q := q.(type) {
	case Get:
		n.getValues(id, q)
	case Set:
		n.setValue(id, q)
	case Watch:
		n.watchValues(id, q)
	default:
		panic(fmt.Sprintf("values: no handler for %T", q))
	}
}
