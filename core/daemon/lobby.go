package daemon

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/control"
)

// hinderedEvery is how often a node that cannot begin looks whether it can.
const hinderedEvery = time.Second

// untilPossible tries what a node needs of its machine until it can begin. A fault of
// CodeBusy is of a kind that passes by itself: no address yet, since DHCP is slow, or a
// clock that NTP sets right. The service manager would not start a node again that ended
// for a wrong configuration, and this is none. Meanwhile the log, the service manager
// and whoever asks at the socket are told what the node waits for. Not ok: ctx ended.
func (d *daemon) untilPossible(ctx context.Context, try func() *core.Fault) (fault *core.Fault, ok bool) {
	fault = try()
	if fault == nil || fault.Code != core.CodeBusy {
		return fault, true
	}
	if d.options.Dev { // somebody is there, and may change it
		fault.Code = core.CodeConfig
		return fault, true
	}
	return d.wait(ctx, "the node cannot start yet, and keeps trying: ", fault, try)
}

// errPause, as the cause of the end of Run's context, says that this process will run the node
// again. Its tasks go on, and the service manager is not told that it stops.
var errPause = fmt.Errorf("%w by this process", ErrRestart)

// hold waits until why returns nil or ctx ends, and reports whether it had to wait. Meanwhile it
// gives the reason to the log, the service manager and every client of the local socket. It opens
// neither the data directory nor the network.
func hold(ctx context.Context, o Options, why func() *core.Fault) (waited bool, err error) {
	try := func() *core.Fault {
		if f := why(); f != nil {
			return &core.Fault{Code: core.CodeBusy, Message: f.Message, Hint: f.Hint}
		}
		return nil
	}
	fault := try()
	if fault == nil {
		return false, nil
	}
	if o.Log == nil {
		o.Log = io.Discard
	}
	d := &daemon{options: o, logger: newLogger(), herald: newHerald(o.Notify)}
	if fault, _ := d.wait(ctx, "", fault, try); fault != nil {
		return false, fault
	}
	d.socket.Close()
	return true, nil
}

// wait answers in the lobby while try returns faults of CodeBusy, of which fault is the first.
// Its results are those of untilPossible.
func (d *daemon) wait(ctx context.Context, prefix string, fault *core.Fault, try func() *core.Fault) (_ *core.Fault, ok bool) {
	l, closed := d.openLobby()
	if closed != nil {
		return closed, true
	}
	defer l.close()
	again := time.NewTicker(hinderedEvery)
	defer again.Stop()
	for {
		l.tell(prefix, fault)
		select {
		case <-again.C:
		case <-ctx.Done():
			return nil, false
		}
		if fault = try(); fault == nil || fault.Code != core.CodeBusy {
			return fault, true
		}
	}
}

// lobby answers at the local socket while the node cannot begin.
type lobby struct {
	*daemon
	why    atomic.Pointer[core.Fault]
	server *http.Server
	group  sync.WaitGroup
	log    *logger // the node's own is not read yet
}

func (d *daemon) openLobby() (*lobby, *core.Fault) {
	if fault := d.openSocket(); fault != nil {
		return nil, fault
	}
	l := &lobby{daemon: d, log: newLogger()}
	l.server = &http.Server{Handler: control.Refusing(l.why.Load), ReadHeaderTimeout: headerTime}
	l.why.Store(core.Faultf(core.CodeNoNode, "the node is starting"))
	l.group.Go(func() { l.log.run(d.options.Log) })
	l.group.Go(func() { d.socket.Lend(l.server) })
	return l, nil
}

// tell says what the node waits for, once.
func (l *lobby) tell(prefix string, fault *core.Fault) {
	if l.herald.every > 0 {
		_ = l.herald.to.TrySend("WATCHDOG=1")
	}
	text := prefix + fault.Message
	if l.why.Load().Message == text {
		return
	}
	// Clients wait for a node that is about to come back.
	l.why.Store(&core.Fault{Code: core.CodeNoNode, Message: text, Hint: fault.Hint})
	l.herald.ready("waits: " + fault.Message)
	if fault.Hint != "" {
		text += " (" + fault.Hint + ")"
	}
	l.log.line(true, text)
}

// close leaves the socket to the node.
func (l *lobby) close() {
	l.server.Close()
	l.log.box.Close()
	l.group.Wait()
}
