package call

import (
	"context"
	"time"

	"hb/core"
)

// unsureTimeout is how long the node may take to say whether it has a leader.
const unsureTimeout = time.Second

// qualify marks the answer that something does not exist as uncertain if the node has no leader.
// The rest of the cluster may have created the thing meanwhile. The exit code stays.
func (c *Call) qualify(err error) error {
	fault, ok := err.(*core.Fault)
	cl := c.lastClient.Load()
	if !ok || fault == nil || fault.Code != core.CodeUnheard || cl == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context.Context, unsureTimeout)
	defer cancel()
	s, statusErr := cl.WithoutReconnect().Status(ctx)
	if statusErr != nil || s.Leader.ID != nil || s.Health == "" {
		return err
	}
	unsure := *fault
	unsure.Message = "this node has no leader, so it cannot be sure. As far as it knows, " + fault.Message
	unsure.Hint = "see why it has no leader: hb status"
	return &unsure
}
