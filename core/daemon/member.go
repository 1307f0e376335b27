package daemon

import (
	"context"
	"errors"
	"os"

	"hb/core"
	"hb/core/config"
	"hb/core/enroll"
)

// A Member runs a node with credentials, which may have to wait, pause or join again within one
// process. Its fields are the steps that need the command line.
type Member struct {
	// Paused reports whether hb join or hb init is changing a data directory.
	Paused func(dataDir string) bool
	// CheckMachine returns a fault if a data directory may be a copy from another machine.
	CheckMachine func(dataDir string) *core.Fault
	// Reconfigure reads the whole configuration again, while no node runs.
	Reconfigure func(*Options) error
	// Rejoin is called with the error that has ended the node. If the cluster has forgotten the
	// node and its token allows it, Rejoin joins as a new member and returns true.
	Rejoin func(context.Context, *config.Config, error) (bool, error)
}

// Run is like the function Run. It holds the node back while Paused or CheckMachine objects, and
// starts it again after a pause or a rejoin. o.Reload must not be nil.
func (m Member) Run(ctx context.Context, o *Options) error {
	for paused := false; ; {
		held, err := hold(ctx, *o, func() *core.Fault { return m.whyHold(o.Config.Node.Data) })
		if err != nil || ctx.Err() != nil {
			return err
		}
		if held || paused { // hb join may have written hb.toml
			if err := m.Reconfigure(o); err != nil {
				return err
			}
			paused = false
			continue
		}
		if _, err := enroll.Finish(o.Config.Node.Data); err != nil {
			return err
		}
		paused, err = m.runUntilPaused(ctx, *o)
		_ = m.CheckMachine(o.Config.Node.Data) // a rename while it ran must not add to a later change
		switch {
		case ctx.Err() != nil, err == nil && !paused:
			return err
		case paused:
			continue
		}
		if again, err := m.Rejoin(ctx, &o.Config, err); err != nil || !again {
			return err
		}
	}
}

// whyHold returns the reason why the node of a data directory must not act as a member, or nil.
func (m Member) whyHold(data string) *core.Fault {
	if m.Paused(data) {
		return core.Faultf(core.CodeBusy, "the node waits for hb join or hb init, which is changing %s", data)
	}
	return m.CheckMachine(data)
}

// runUntilPaused runs a node, and reports whether it has ended to leave its data directory to
// hb join or hb init.
func (m Member) runUntilPaused(ctx context.Context, o Options) (paused bool, err error) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	hangups, reloads := o.Reload.Wishes, make(chan os.Signal, 1)
	o.Reload = &Reload{Wishes: reloads, Read: o.Reload.Read, Watch: o.Reload.Watch}
	go func() {
		for {
			select {
			case s := <-hangups:
				if m.Paused(o.Config.Node.Data) {
					end(errPause)
				} else if len(reloads) == 0 {
					reloads <- s
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	err = Run(ctx, o)
	return errors.Is(context.Cause(ctx), errPause), err
}
