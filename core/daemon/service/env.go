package service

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hb/core"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/node/requests"
	"hb/core/node/status"
)

// Env is a service's view of the daemon. All of it is safe for concurrent use.
type Env struct {
	// Context ends after the loop has ended.
	Context context.Context
	// Ask sends a request to the node. The channel is closed without a reply if the node is
	// stopping. Ask and Tell wait for room in the loop's queue, so the loop must not call them.
	Ask func(context.Context, node.Request) <-chan node.Reply
	// Tell sends an event to the node. It returns false if the loop has ended.
	Tell func(node.Event) bool
	// Log writes a line for the operator, without blocking.
	Log func(warn bool, text string)
	// Go starts a goroutine that the daemon waits for at its end.
	Go func(func())
}

// Sleep waits for d. It returns false if the loop ends first.
func (e Env) Sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-e.Context.Done():
		return false
	}
}

// Nobody is the kernel's ID for a user or group that this user namespace does not map
// (overflowuid). It may be anybody.
const Nobody = 65534

// Now reads the boot clock, by which the node keeps time.
func Now() core.Instant { return core.Instant(linux.BootClock()) }

// OtherMembers returns the members that have not left, without this node.
func (e Env) OtherMembers() []status.MemberView {
	reply := <-e.Ask(e.Context, status.GetMembers{})
	view, _ := reply.Body.(status.MembersView)
	return slices.DeleteFunc(view.Members, func(m status.MemberView) bool { return m.Self || m.Status == core.Left })
}

// Check sends a request whose answer is nil or a refusal. No answer counts as a refusal.
func (e Env) Check(ctx context.Context, q node.Request) *core.Fault {
	reply, ok := <-e.Ask(ctx, q)
	if !ok {
		return core.Faultf(core.CodeBusy, "the node is stopping")
	}
	f, _ := reply.Body.(*core.Fault)
	return f
}

// Ask returns the node's answer to a request, or its refusal.
func Ask[T any](ctx context.Context, e Env, q node.Request) (answer T, err error) {
	body := (<-e.Ask(ctx, q)).Body
	if later, ok := body.(requests.Later); ok {
		body = later()
	}
	switch body := body.(type) {
	case T:
		return body, nil
	case *core.Fault:
		return answer, body
	}
	return answer, cmp.Or[error](ctx.Err(), core.Faultf(core.CodeBusy, "the node is stopping"))
}
