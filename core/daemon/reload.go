package daemon

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/daemon/access"
	"hb/core/daemon/policy"
	"hb/core/node"
	"hb/core/node/status"
)

// usersEvery is how often a user that tasks need and that was not there is looked
// for again: soon enough for whoever has just made it, and cheap, since only a
// machine that lacks one looks.
const usersEvery = 3 * time.Second

// groupEvery is the same for the socket's group: whoever is put into it has to log in
// again anyway.
const groupEvery = 15 * time.Second

// offerTime bounds how long a reload waits until the whole cluster knows what this
// node runs now. Without a quorum nobody can know it, and the reload has its effect all
// the same, as soon as there is one.
const offerTime = 5 * time.Second

// keepReloading reads the configuration again whenever that is wished, and looks
// for users and a group that were missing, until the node ends.
func (d *daemon) keepReloading(may policy.Policy) {
	o := d.options
	var wishes <-chan os.Signal
	if o.Reload != nil {
		wishes = o.Reload.Wishes
	}
	for {
		var again <-chan time.Time
		switch {
		case len(may.Offer().Unable) > 0:
			again = time.After(usersEvery)
		case d.socket.GroupMissing(), len(may.Offer().UnknownUsers) > 0:
			again = time.After(groupEvery)
		}
		select {
		case <-may.UserMissed():
			d.lookAgain(&o, &may)
		case done := <-d.lookups:
			d.lookAgain(&o, &may)
			close(done)
		case <-wishes:
			d.reload(&o, &may)
		case answer := <-d.reloads:
			answer <- d.reload(&o, &may)
		case <-again:
			d.lookAgain(&o, &may)
		case <-d.ctx.Done():
			return
		}
	}
}

// reload takes over what a running node can. A configuration with a fault changes
// nothing.
func (d *daemon) reload(o *Options, may *policy.Policy) api.Reloaded {
	d.herald.reloading()
	defer d.herald.reloaded()
	next, report, err := o.Reload.Read()
	if err == nil {
		err = d.takeOver(next, o, may)
	}
	if err != nil {
		d.logger.line(true, fmt.Sprintf("this node keeps its old configuration, because the reload failed: %v", err))
		if len(report.Errors) == 0 {
			report.Errors = []string{err.Error()}
		}
		return api.Reloaded{Errors: report.Errors}
	}
	if len(report.Applied) > 0 {
		d.logger.line(false, "the node has read its configuration again and applied: "+strings.Join(report.Applied, ", "))
	} else {
		d.logger.line(false, "the node has read its configuration again; there was nothing to apply")
	}
	for _, key := range report.NeedRestart {
		d.logger.line(false, key+": needs a restart")
	}
	return report
}

// Reload implements control.Reloader.
func (d *daemon) Reload(ctx context.Context) (api.Reloaded, error) {
	if d.options.Reload == nil {
		return api.Reloaded{}, core.Faultf(core.CodeConfig, "this node reads no configuration").WithHint("start it with --config FILE")
	}
	answer := make(chan api.Reloaded, 1)
	select {
	case d.reloads <- answer:
		return <-answer, nil
	case <-d.ctx.Done():
		return api.Reloaded{}, core.Faultf(core.CodeNoNode, "the node is stopping")
	case <-ctx.Done():
		return api.Reloaded{}, ctx.Err()
	}
}

// takeOver gives the node its new settings, and returns when they hold.
func (d *daemon) takeOver(conf *config.Config, holds *Options, may *policy.Policy) error {
	o := d.options
	o.Config = o.Config.TakeOver(conf)
	if fault := o.complete(); fault != nil {
		return fault
	}
	rights, fault := access.NewRights(d.accessOptions(&o), d.logger.line)
	if fault != nil {
		return fault
	}
	if fault := d.reloadTags(holds.Config.Node.Tags, o.Config.Node.Tags); fault != nil {
		return fault
	}
	next := d.newPolicy(&o)
	d.socket.SetRights(&rights)
	d.seeds.Set(o.Config.Cluster.Seeds)
	known := ledger.SameOffer(next.Offer(), may.Offer())
	*holds, *may = o, next
	if fault := d.reconfigure(o.Config.Node.Slots, next); fault != nil || known {
		return fault
	}
	d.awaitOffer()
	return nil
}

// reloadTags gives the node changed tags, and waits a few seconds for the log to have them.
func (d *daemon) reloadTags(old, tags map[string]string) *core.Fault {
	if maps.Equal(old, tags) {
		return nil
	}
	fault, _ := (<-d.Ask(d.ctx, node.SetTags{Set: tags, Reload: true})).Body.(*core.Fault)
	if fault != nil && fault.Code == core.CodeNoQuorum { // the next leader records them
		return nil
	}
	return fault
}

// awaitOffer returns when the log says what this node runs: whoever reloads it submits
// its new tasks next, here or on another member.
func (d *daemon) awaitOffer() {
	ctx, cancel := context.WithTimeout(d.ctx, offerTime)
	defer cancel()
	<-d.Ask(ctx, status.Await{Conditions: []node.Condition{{Kind: "ready"}}})
}

// lookAgain looks for users, and for the group of the socket, that were missing.
func (d *daemon) lookAgain(o *Options, may *policy.Policy) {
	if d.socket.GroupCreated() {
		if rights, fault := access.NewRights(d.accessOptions(o), d.logger.line); fault == nil {
			d.socket.SetRights(&rights)
		}
	}
	next := may.Refreshed()
	if ledger.SameOffer(next.Offer(), may.Offer()) {
		return
	}
	*may = next
	d.logger.line(false, "the users that tasks run as have changed; this node now runs "+status.OfferText(next.Offer()))
	_ = d.reconfigure(o.Config.Node.Slots, next) // it fails only when the node stops
}

// hasAccount implements accounts.Options.Has.
func (d *daemon) hasAccount(ctx context.Context, user string) bool {
	found, listed := d.policy.Load().LookUpSubmitter(user)
	if found && !listed {
		return true
	}
	if found == listed { // the offer is out of date
		done := make(chan struct{})
		select {
		case d.lookups <- done:
			<-done
		case <-ctx.Done():
		}
	}
	d.awaitOffer()
	return found
}

// reconfigure gives the node what it may run, and returns when that holds.
func (d *daemon) reconfigure(slots int, may policy.Policy) error {
	taken := make(chan struct{})
	d.queue.put(input{ev: node.Reconfigured{Slots: slots, Offer: may.Offer()}, done: func() {
		d.tasks.SetPolicy(may)
		d.policy.Store(&may)
		close(taken)
	}})
	select {
	case <-taken:
		return nil
	case <-d.queue.done:
		return core.Faultf(core.CodeBusy, "the node is stopping")
	}
}
