package enroll

import (
	"context"
	"errors"
	"time"

	"hb/core"
	"hb/core/trust/pki"
	"hb/netutil/stream"
)

const (
	// readyLimit is how long a running node may take to confirm that it is a member.
	readyLimit = 2 * time.Second
	// confirmLimit is how long other members may take to confirm it.
	confirmLimit = 8 * time.Second
	// reachLimit is how long the members in this machine's log may take to answer.
	reachLimit = 5 * time.Second
)

// A LocalNode is the node of the data directory, which may be running.
type LocalNode interface {
	// Ready reports whether the running node is a member, as a quorum confirms.
	Ready(ctx context.Context) bool
	// Log describes the log of the running node. It returns nil if there is none, or no answer.
	Log(ctx context.Context) *LogSummary
	// Pause returns when no node uses the data directory, and keeps it so until the caller of
	// this package is done.
	Pause(ctx context.Context) error
}

// A LogSummary is what a node's log says of its cluster.
type LogSummary struct {
	Epoch   core.Epoch
	Members map[core.NodeID]string // their addresses
}

// confirm is Join for a machine with credentials of the token's cluster. These do not prove
// that it is a member: it may have been forgotten, or the cluster restored from an older backup.
// If the cluster cannot be asked, a valid certificate is believed, with a Doubt.
func (j Joining) confirm(ctx context.Context, own *pki.Credentials) (*Admitted, error) {
	running, err := j.running()
	if err != nil {
		return nil, err
	}
	if own.IsWorker() {
		return j.confirmWorker(ctx, own)
	}
	valid, asking := own.Valid(j.Now()) == nil, ctx
	if valid {
		if running && j.ready(ctx) {
			return &Admitted{Credentials: own, Before: true}, nil
		}
		var cancel context.CancelFunc
		asking, cancel = context.WithTimeout(ctx, confirmLimit)
		defer cancel()
	}
	got, unknown, err := j.identify(asking, own, running)
	switch {
	case isForgotten(err):
		return j.anew(ctx)
	case err != nil && (unknown || !valid):
		return nil, err
	case err != nil:
		return &Admitted{Credentials: own, Before: true, Doubt: asFault(err)}, nil
	case got.Server == own.Identity.Node && !running && !j.ready(ctx):
		return nil, core.Faultf(core.CodeBadInput, "%s (%v) runs at %s: this machine is a copy of it", own.Identity.Name, got.Server, got.By).
			WithHint("hb join --new-machine TOKEN makes it a member of its own, if it has another host name or --name")
	}
	restart := unknown || j.outdated(ctx, got, running)
	got.Before = valid && !restart
	if !got.Before && !got.byToken { // only the token gets a machine back in
		if got, err = askAll(ctx, j.only(got.By), j.again(own)); err != nil {
			return nil, err
		}
	}
	if restart {
		return got, j.restart(ctx, got)
	}
	return got, j.save(j.Data, got)
}

// confirmWorker is confirm for a worker. It shows the token first, because that may bring other
// rights. A token that has expired or is used up takes nothing away.
func (j Joining) confirmWorker(ctx context.Context, own *pki.Credentials) (*Admitted, error) {
	valid, asking := own.Valid(j.Now()) == nil, ctx
	if valid {
		var cancel context.CancelFunc
		asking, cancel = context.WithTimeout(ctx, confirmLimit)
		defer cancel()
	}
	a := j.again(own)
	got, err := askAll(asking, j, a)
	if refusal := err; errors.Is(refusal, core.CodeError(core.CodeDenied)) {
		a.Token = pki.Token{CA: j.Token.CA}
		if got, err = askAll(asking, j, a); err == nil {
			got.Ignored = asFault(refusal)
		} else if !isForgotten(err) {
			return nil, refusal
		}
	}
	switch {
	case isForgotten(err):
		return j.anew(ctx)
	case err != nil && valid && (passing(asFault(err).Code) || asFault(err).Code == core.CodeNoNode):
		return &Admitted{Credentials: own, Before: true, Doubt: asFault(err)}, nil
	case err != nil:
		return nil, err
	case got.Credentials.Identity.Expiry.Before(own.Identity.Expiry): // the log lacks its renewals
		got.Credentials = own
	}
	got.Before = valid
	return got, j.save(j.Data, got)
}

// identify asks the cluster for a certificate under the machine's present ID. It first asks
// without the token, which changes nothing, and which only a voter can answer. Unknown reports
// that a voter has denied that the machine is a member.
func (j Joining) identify(ctx context.Context, own *pki.Credentials, running bool) (got *Admitted, unknown bool, err error) {
	a := j.again(own)
	a.Token = pki.Token{CA: j.Token.CA}
	member, final, err := askOnce(ctx, j, a)
	switch {
	case err == nil && (running || member.Server == own.Identity.Node):
		return member, false, nil
	case err == nil: // the token may change when the cluster forgets it; a member does not need one
		if got, _, err := askOnce(ctx, j.only(member.By), j.again(own)); err == nil {
			return got, false, nil
		}
		return member, false, nil
	case isForgotten(err), ctx.Err() != nil, j.Waiting == nil && errors.Is(err, core.CodeError(core.CodeNoNode)):
		return nil, false, err
	}
	// The oldest members take a missing token for a wrong one.
	unknown = final && errors.Is(err, core.CodeError(core.CodeDenied)) && !errors.Is(err, core.CauseError(core.CauseUnknownToken))
	got, err = askAll(ctx, j, j.again(own))
	return got, unknown, err
}

// only returns a Joining that asks the member at addr, and no other.
func (j Joining) only(addr string) Joining {
	j.Find = func(context.Context) ([]string, error) { return []string{addr}, nil }
	return j
}

// running reports whether a node uses the data directory.
func (j Joining) running() (bool, error) {
	_, err := identityIn(j.Data)
	if isBusy(err) {
		return true, nil
	}
	return false, err
}

func (j Joining) ready(ctx context.Context) bool {
	limit := readyLimit
	if deadline, ok := ctx.Deadline(); ok { // leave time to ask the others
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return j.Local.Ready(ctx)
}

// outdated reports whether the node cannot catch up from its log with the cluster that gave an
// answer: the log is of an older epoch, or none of the members in it is there any more. A node
// believes only members that its log has.
func (j Joining) outdated(ctx context.Context, got *Admitted, running bool) bool {
	ctx = context.WithoutCancel(ctx) // members that had no time to answer are not gone
	log := j.log(ctx, running)
	if log == nil {
		return false
	}
	if log.Epoch != got.epoch && log.Epoch.Number() <= got.epoch.Number() {
		return true
	}
	if _, known := log.Members[got.Server]; known || len(log.Members) == 0 {
		return false
	}
	delete(log.Members, got.Credentials.Identity.Node)
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	answers := make(chan bool, len(log.Members))
	for _, addr := range log.Members {
		go func() {
			_, known := log.Members[j.memberAt(ctx, addr)]
			answers <- known
		}()
	}
	for range len(log.Members) {
		if <-answers {
			return false
		}
	}
	return true
}

// log describes the node's log; it returns nil if there is none that can be read.
func (j Joining) log(ctx context.Context, running bool) *LogSummary {
	if running {
		ctx, cancel := context.WithTimeout(ctx, reachLimit)
		defer cancel()
		return j.Local.Log(ctx)
	}
	state, err := j.Look(j.Data)
	if err != nil {
		return nil
	}
	log := &LogSummary{Epoch: state.Epoch(), Members: map[core.NodeID]string{}}
	for _, m := range state.Directory().Members() {
		log.Members[core.NodeID(m.Row.Id)] = m.Row.Addr
	}
	return log
}

// memberAt returns the member of the token's cluster that answers at addr, or 0.
func (j Joining) memberAt(ctx context.Context, addr string) core.NodeID {
	conn, err := stream.Dial(ctx, addr)
	if err != nil {
		return 0
	}
	seen, err := Examine(ctx, conn, Trial{CA: j.Token.CA, Program: j.Program, Now: j.Now})
	if err != nil || seen.Foreign {
		return 0
	}
	return seen.Server.Node
}

// restart has the node begin again under its ID, with a new certificate and an empty log. It
// refuses to give up a log for one of an older epoch.
func (j Joining) restart(ctx context.Context, got *Admitted) error {
	running, err := j.running()
	if err != nil {
		return err
	}
	if log := j.log(context.WithoutCancel(ctx), running); log != nil && log.Epoch.Number() > got.epoch.Number() {
		return core.Faultf(core.CodeBadInput, "this machine's log is of epoch %v, but the member at %s is still in epoch %v, from before a restore or recovery", log.Epoch, got.By, got.epoch).
			WithHint("use a token of the restored cluster; to give up this machine's log instead, stop the node and run hb recover --rejoin first")
	}
	if err := j.Local.Pause(ctx); err != nil {
		return err
	}
	id, err := identityIn(j.Data)
	if err != nil {
		return err
	}
	if got.LogAside = len(id.GetCluster()) > 0 && id.Worker == nil; got.LogAside {
		if err := j.Rejoin(j.Data); err != nil {
			return err
		}
	}
	return j.save(j.Data, got)
}
