package commit

import (
	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// WithUser names the user of a request in c, removes the fields that not all members
// support, and returns c.
func (p *Pipeline) WithUser(client uint64, c *wire.Command) *wire.Command {
	level := p.view.Ledger().Features()
	if level >= core.FeaturesByWhom {
		c.User = p.clients.User(client)
	}
	if level < core.FeaturesOwners {
		ledger.StripRights(c)
	}
	if level < core.FeaturesUsersApart {
		ledger.PostponeOwnersOnly(p.view.Ledger().Directory(), c)
	}
	if level < core.FeaturesFetchPlan {
		ledger.StripFetchPlan(c)
	}
	return c
}

// Audit records in the log an action of a known user for which there is no other command.
func (p *Pipeline) Audit(client uint64, subject, text string) {
	c := p.WithUser(client, &wire.Command{Body: &wire.Command_Deed{Deed: &wire.Deed{Subject: subject, Text: text}}})
	if c.User != "" {
		p.Propose(c, func(Result) {})
	}
}

// stripSubmitter removes the submitter from a task or schedule. Older members would take
// it for a part of the task's content.
func stripSubmitter(c *wire.Command) {
	if spec := c.GetSubmit().GetSpec(); spec.GetBy() != "" {
		c.GetSubmit().Spec = proto.CloneOf(spec)
		c.GetSubmit().Spec.By = ""
	}
	if spec := c.GetSetSchedule().GetSchedule().GetSpec(); spec.GetBy() != "" {
		c.GetSetSchedule().Schedule.Spec = proto.CloneOf(spec)
		c.GetSetSchedule().Schedule.Spec.By = ""
	}
}
