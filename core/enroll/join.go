package enroll

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"strings"
	"time"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/consensus/store"
	"hb/core/text/shellwords"
	"hb/core/trust/pki"
	"hb/core/wire"
	"hb/netutil/stream"
)

// Joining says how a machine is to join.
type Joining struct {
	// Data is the data directory.
	Data    string
	Name    string
	Token   pki.Token
	Replace bool
	Program string
	Random  io.Reader
	Now     func() time.Time
	// NewMachine says that the data directory is a copy of another machine's. The machine joins
	// as a new node, and never uses the credentials that are there.
	NewMachine bool
	Local      LocalNode
	// Ephemeral, as in Application, and Proxies are for a token for workers.
	Ephemeral bool
	Proxies   Proxies
	// Look reads what the log in a data directory means whose node does not run.
	Look func(data string) (*ledger.State, error)
	// Rejoin puts the log of an older epoch in a data directory aside.
	Rejoin func(data string) error
	// Find gives the addresses of members to ask, HOST:PORT. It is asked again,
	// while ctx lasts, if some of them may let the machine in later.
	Find func(ctx context.Context) ([]string, error)
	// Waiting, unless nil, has Join ask again while ctx lasts if no member answers or none is
	// found, or if the member to be replaced still counts as up. It is called with the reason before each new try.
	Waiting func(why *core.Fault)

	self core.NodeID // whose credentials Join has found; 0 if none
}

// Join gets credentials for a machine and keeps them in its data directory. What
// is already a member of the token's cluster stays what it is (Admitted.Before). The
// error is a *core.Fault; then nothing has changed but that keys may have been made.
func Join(ctx context.Context, j Joining) (*Admitted, error) {
	if unfinished(j.Data) {
		if err := j.Local.Pause(ctx); err != nil {
			return nil, err
		}
		if p, _ := loadPlan(j.Data); p.Cloned && p.Name == j.Name {
			j.NewMachine = false // the staged credentials are this machine's
		}
		if _, err := Finish(j.Data); err != nil {
			return nil, err
		}
	}
	own, err := pki.Load(j.Data)
	if err == nil {
		j.self = own.Identity.Node
	}
	switch {
	case j.NewMachine:
		return j.anew(ctx)
	case err == nil && pki.FingerprintOf(own.CA) != j.Token.CA:
		return j.succeed(ctx, own)
	case err == nil && own.IsWorker() != j.Token.Worker:
		return j.changeRole(ctx, own)
	case err == nil:
		return j.confirm(ctx, own)
	case j.Replace && pki.Present(j.Data) && store.HasIdentity(j.Data): // a member's credentials are damaged
		return j.anew(ctx)
	case !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case j.Replace && store.HasIdentity(j.Data) && j.hasLogOfCluster(): // a leave was cut short
		return j.anew(ctx)
	}
	keys, id, err := prepare(j.Data, j.Random)
	if err != nil {
		return nil, err
	}
	got, err := askAll(ctx, j, j.application(keys, id))
	switch {
	case isForgotten(err):
		return j.anew(ctx)
	case err != nil:
		return nil, err
	}
	if err := pki.DropFounding(j.Data); err != nil {
		return nil, err
	}
	return got, j.save(j.Data, got)
}

// changeRole is Join for a member with a token for workers, or the reverse. The cluster refuses
// that, unless it has forgotten the machine, which then joins as a new one.
func (j Joining) changeRole(ctx context.Context, own *pki.Credentials) (*Admitted, error) {
	a := j.again(own)
	a.Token = pki.Token{CA: j.Token.CA}
	switch _, err := askAll(ctx, j, a); {
	case isForgotten(err), errors.Is(err, core.CodeError(core.CodeDenied)):
		return j.anew(ctx)
	case err != nil:
		return nil, err
	}
	return nil, core.Faultf(core.CodeBadInput, "this machine is a %s, and the token is for the other role", own.Identity.Role).
		WithHint("run hb leave here, and join again")
}

// hasLogOfCluster reports whether the data directory has a log of the token's cluster.
func (j Joining) hasLogOfCluster() bool {
	state, err := j.Look(j.Data)
	return err == nil && pki.FingerprintOf(state.Authority().Certificate()) == j.Token.CA
}

// save stores what a machine was given in dir. The certificate comes last, as it makes the
// machine a member.
func (j Joining) save(dir string, got *Admitted) (err error) {
	if got.byToken && got.ForgetAfter != 0 {
		if err = pki.KeepToken(dir, j.Token); err == nil {
			err = pki.KeepSeed(dir, got.By)
		}
	} else if got.byToken {
		err = pki.DropToken(dir)
	}
	if err == nil && got.Credentials.IsWorker() { // it hears no beacons
		err = pki.KeepSeed(dir, got.By)
	}
	if err == nil && got.Credentials.IsWorker() && j.Proxies.Keep != nil {
		err = pki.KeepProxy(dir, j.Proxies.Keep)
	}
	if err != nil {
		return err
	}
	return got.Credentials.Save(dir)
}

// application is what the machine says under these keys and this ID.
func (j Joining) application(keys *pki.Keys, id core.NodeID) Application {
	return Application{Token: j.Token, Keys: keys, Node: id, Name: j.Name, Replace: j.Replace, Program: j.Program, Now: j.Now, Dial: j.Proxies.Use.Dial, Ephemeral: j.Ephemeral}
}

// again is what a member says: it keeps its name, whatever its host is called.
func (j Joining) again(own *pki.Credentials) Application {
	j.Name = own.Identity.Name
	return j.application(own.Keys, own.Identity.Node)
}

// prepare gives the keys and the ID under which a machine asks; they are on disk
// before it does.
func prepare(data string, random io.Reader) (*pki.Keys, core.NodeID, error) {
	id, err := identityIn(data)
	if err != nil {
		return nil, 0, err
	}
	if id != nil {
		return nil, 0, core.Faultf(core.CodeBadInput, "%s belongs to the cluster %q, but contains no credentials", data, id.ClusterName).
			WithHint("if only its key or certificate is missing, add --replace; otherwise choose another directory with --data, or move this one away")
	}
	keys, err := pki.LoadKeys(data)
	if errors.Is(err, fs.ErrNotExist) {
		if keys, err = pki.NewKeys(random); err == nil {
			err = pki.SaveKeys(data, keys)
		}
	}
	if err != nil {
		return nil, 0, err
	}
	return keys, keys.Public().NodeID(), nil
}

// identityIn reads who the node of a data directory is, if it is a member; a node
// that runs there is an error of CodeBusy.
func identityIn(data string) (*wire.Identity, error) {
	st, found, err := store.OpenDir(data)
	if err != nil {
		return nil, err
	}
	return found.Identity, st.Close()
}

// askAll asks one member after the other, until one lets the machine in or says
// that none will. Those who could not at the moment are asked again.
func askAll(ctx context.Context, j Joining, a Application) (*Admitted, error) {
	var before *core.Fault // of the last whole round
	dial, connected := a.Dial, false
	if dial == nil {
		dial = stream.Dial
	}
	a.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dial(ctx, addr)
		connected = connected || err == nil
		return conn, err
	}
	for round := 1; ; round++ {
		got, final, err := askOnce(ctx, j, a)
		// The cluster may not have noticed yet that the machine to be replaced has died.
		dying := err != nil && j.Replace && j.Waiting != nil && asFault(err).Cause == core.CauseNameInUse
		if final && !dying {
			return got, err
		}
		why := asFault(err)
		if dying && !final && before != nil { // the member has stopped asking the others
			why = before
		}
		if ctx.Err() != nil && before != nil { // this round was cut short, which says nothing of the members
			return nil, before
		}
		waits := dying || j.Waiting != nil && why.Code == core.CodeNoNode
		if waits {
			j.Waiting(why)
		}
		mayBeBalancer := round < silentRounds && connected && why.Code == core.CodeNoNode
		if !waits && !mayBeBalancer && !passing(why.Code) || !pause(ctx) {
			return nil, why
		}
		before = why
	}
}

// askOnce asks each member once. Final reports that the cluster has given its answer.
func askOnce(ctx context.Context, j Joining, a Application) (got *Admitted, final bool, err error) {
	addrs, err := j.Find(ctx)
	if err != nil {
		return nil, asFault(err).Code != core.CodeNoNode, err
	}
	if len(addrs) == 0 {
		return nil, false, core.Faultf(core.CodeNoNode, "found no member of any cluster on the local network").
			WithHint("name a member: hb join TOKEN HOST:PORT; firewalls must allow TCP 7117 and UDP 7117-7118 between the machines; hb doctor finds out what is wrong")
	}
	var round refusals
	for _, addr := range addrs {
		got, final, err := Ask(ctx, addr, a)
		if err == nil {
			got.By = addr
			return got, true, nil
		}
		if final {
			return nil, true, err
		}
		round.add(addr, asFault(err))
	}
	return nil, false, round.fault()
}

// refusals are why none of several members let a machine in.
type refusals struct {
	why   *core.Fault // of those, the one that tells most
	addrs []string    // who said just that
}

// add takes one in: that somebody belongs to another cluster tells least, and what
// may be gone in a moment most.
func (r *refusals) add(addr string, f *core.Fault) {
	switch {
	case r.why != nil && r.why.Message == f.Message:
		r.addrs = append(r.addrs, addr)
	case r.why == nil, r.why.Code == core.CodeBadInput, passing(f.Code) && !passing(r.why.Code):
		r.why, r.addrs = f, []string{addr}
	}
}

// fault is all of it in one line.
func (r *refusals) fault() *core.Fault {
	r.why.Message = strings.Join(r.addrs, ", ") + ": " + r.why.Message
	switch {
	case r.why.Hint != "":
	case r.why.Code == core.CodeNoNode:
		r.why.Hint = "hb doctor " + shellwords.Quote(r.addrs[0]) + " finds out where the connection fails, and says what to do"
	case r.why.Code == core.CodeNoQuorum:
		r.why.Hint = "hb status on that member says what its cluster lacks; join again when it has a leader"
	}
	return r.why
}

// passing says whether a fault may be gone in a moment.
func passing(c core.Code) bool {
	return c == core.CodeBusy || c == core.CodeNoQuorum || c == core.CodeTimeout
}

// pause waits a second, unless ctx ends before.
func pause(ctx context.Context) bool {
	late := time.NewTimer(time.Second)
	defer late.Stop()
	select {
	case <-late.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// asFault is a fault of its own, that may be changed.
func asFault(err error) *core.Fault {
	var f *core.Fault
	if errors.As(err, &f) {
		own := *f
		return &own
	}
	return core.Faultf(core.CodeInternal, "%v", err)
}
