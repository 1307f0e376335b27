package call

import (
	"context"
	"slices"
	"strings"
	"time"

	"hb/commands/console"
	"hb/core"
)

const (
	// unsureTimeout is how long the node may take to say whether it has a leader.
	unsureTimeout = time.Second
	unsureHint    = "see why it has no leader: hb status"
)

// qualify marks a list, or the answer that something does not exist, as uncertain if the node has no
// leader. The rest of the cluster may have created things meanwhile. The exit code stays.
func (c *Call) qualify(err error) error {
	isList := slices.Contains([]string{"hb tasks", "hb schedule", "hb schedule list"}, c.Name())
	if err == nil && isList && !c.Quiet && c.lacksLeader() {
		c.Warn("this node has no leader, so the list may be out of date", unsureHint)
	}
	isVoters := c.Name() == "hb voters" || c.Name() == "hb voters list"
	if err == nil && isVoters && !c.Quiet && c.lacksLeader() {
		c.Warn("this node has no leader, so members that are listed as up may be down", "see which of them answer: hb members")
	}
	fault, _ := err.(*core.Fault)
	notFound := fault != nil && (fault.Code == core.CodeUnheard || fault.Cause == console.CauseNotFound)
	isLocalFile := strings.HasPrefix(c.Name(), "hb snapshot ")
	if !notFound || isLocalFile || !c.lacksLeader() {
		return err
	}
	unsure := *fault
	unsure.Message = "this node has no leader, so it cannot be sure. As far as it knows, " + fault.Message
	unsure.Hint = unsureHint
	return &unsure
}

// lacksLeader reports whether the command has asked a node, and that node says that it has no leader.
func (c *Call) lacksLeader() bool {
	cl := c.client.Load()
	if cl == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(c.Context.Context, unsureTimeout)
	defer cancel()
	s, err := cl.WithoutReconnect().Status(ctx)
	return err == nil && s.Leader.ID == nil && s.Health != ""
}
