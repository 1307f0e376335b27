package daemon

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/store"
	"hb/core/daemon/access"
	"hb/core/daemon/accounts"
	"hb/core/daemon/disk"
	"hb/core/daemon/executor"
	"hb/core/daemon/handover"
	"hb/core/daemon/identity"
	"hb/core/daemon/inputs"
	"hb/core/daemon/policy"
	"hb/core/daemon/results"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/daemon/transport"
	"hb/core/linux"
	"hb/core/node"
	"hb/core/node/status"
	"hb/core/problems/monitor"
)

const (
	// farewell is how long the last frames may take to leave.
	farewell = 500 * time.Millisecond
	// closing is how long clients may take to hear their last answer.
	closing = time.Second
	// headerTime is how long a client may take to say what it wants: far less
	// than the next one waits when all places are taken by such that do not.
	headerTime = 3 * time.Second
)

// daemon is a node with the world around it.
type daemon struct {
	options Options
	machine nodeMachine
	queue   *queue
	store   disk.Store
	files   store.FS // of store
	policy  atomic.Pointer[policy.Policy]
	reloads chan chan api.Reloaded // the requests of clients, for keepReloading
	lookups chan chan struct{}     // asks keepReloading to look for missing users now, and to close the channel then

	// The services.
	*taskfiles.Manager                       // implements control.Files
	credentials        *identity.Credentials // nil under Dev
	socket             *access.Socket
	network            network
	seeds              *transport.Seeds
	writer             *disk.Writer
	damage             *disk.Monitor
	accounts           *accounts.Service
	results            *results.Keeper
	handover           *handover.Service
	inputs             *inputs.Service
	tasks              *executor.Executor
	problems           monitor.Monitor

	slack    sharedSlack
	scraped  net.Listener // of metrics; nil: they are on the socket only
	figures  figures
	herald   herald
	logger   *logger
	requests atomic.Uint64
	held     atomic.Int64 // bytes of replies that wait for clients
	group    sync.WaitGroup
	ctx      context.Context // ends when the loop has
	quit     context.CancelFunc
}

// Run runs one node until ctx ends (then it shuts down in order), until it has
// left its cluster, or until it cannot go on. It gives nil or a *core.Fault.
func Run(ctx context.Context, o Options) error {
	tuneRuntime()
	d, fault := open(ctx, o)
	if fault == nil && d != nil {
		fault = d.run(ctx)
	}
	if fault == nil {
		return nil // and not a nil pointer in an error
	}
	return fault
}

// run serves until the machine stops, then ends everything in an order in which
// nothing that was promised is lost.
func (d *daemon) run(ctx context.Context) *core.Fault {
	var logging, writing sync.WaitGroup
	logging.Go(func() { d.logger.run(d.options.Log) })
	writing.Go(d.writer.Run)
	calls := http.NewServeMux()
	d.Routes(calls)
	d.results.Start(d.Manager, calls, d.tasks.Printed())
	d.handover.Routes(calls)
	d.inputs.Routes(calls)
	d.accounts.Routes(calls)
	if !d.credentials.IsWorker() {
		d.group.Go(d.handover.Run)
	}
	d.network.Start(calls)
	d.group.Go(d.Manager.Run)
	d.watchProblems()
	server, scraped := d.serveClients(), d.serveMetrics()
	p := newPace()
	d.group.Go(func() { d.measure(p) })
	d.tasks.Start()
	d.group.Go(func() { d.announce(ctx) })
	d.group.Go(d.socket.Run)
	d.group.Go(d.newRenewer().Run)
	d.herald.follow(ctx)

	l := &loop{
		machine: d.machine, now: service.Now, at: service.Now(), queue: d.queue, clients: clients{}, longest: d.herald.longest(),
		carry: d.carry, flush: d.network.Flush, seen: d.tasks.Observe, late: d.figures.woke, turned: d.herald.turn,
		explain: d.tasks.Explain,
		stepped: func(now core.Instant) { p.step(now); d.slack.publish() },
	}
	l.step(node.Clock{Offset: wallOffset()}) // before anything has a time
	stopping, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	defer context.AfterFunc(ctx, func() {
		if !restarting(ctx) && d.HasDeferredCopies() {
			d.queue.tell(node.Closing{})
			d.FinishCopies()
		}
		stop(context.Cause(ctx))
	})()
	fault := l.run(stopping)

	d.herald.ended(fault)
	for id := range l.clients {
		l.clients.drop(id)
	}
	var late sync.WaitGroup
	over := make(chan struct{})
	late.Go(func() { d.queue.turnAway(over) })
	d.quit()
	d.writer.Close()
	writing.Wait()
	closeServer(server)
	closeServer(scraped)
	final := fault == nil && !restarting(ctx)
	d.tasks.Stop(final)
	d.network.Close(farewell)
	d.group.Wait()
	close(over)
	late.Wait()
	d.results.Close()
	if final { // otherwise the next daemon or the runner process does it
		d.tasks.SyncFiles()
	}
	if d.options.Stopped != nil {
		d.options.Stopped(d.handover.OnlyHere() + d.handover.Stranded())
	}
	d.logger.box.Close()
	logging.Wait()
	return fault
}

// ErrRestart, as the cause of the end of Run's context, says that the node will
// soon be started again: its tasks go on meanwhile.
var ErrRestart = errors.New("the node is started again")

func restarting(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrRestart) }

// carry carries out one effect, without waiting for it.
func (d *daemon) carry(f node.Effect) {
	switch f := f.(type) {
	case node.SaveCertificate:
		d.group.Go(func() {
			if err := d.credentials.SaveCertificate(d.options.Config.Node.Data, f.Certificate); err != nil {
				d.logger.line(true, fmt.Sprintf("this node cannot store its new certificate: %v", err))
			}
		})
	case node.SaveIdentity:
		id := core.NodeID(f.Identity.GetNode())
		d.tasks.SetID(id)
		d.results.Records().SetSelf(id)
		d.group.Go(func() { d.claimHistory(f.Identity) })
		d.writer.Put(f)
	case node.SaveSnapshot:
		d.writer.SaveSnapshot(f)
	case node.Archive:
		d.results.Archive(f)
	case node.KeepOutput:
		d.group.Go(func() { d.results.Records().KeepOutput(f.Fence, f.Job, f.Expires) })
	case node.Recall:
		d.results.Recall(f)
	case node.DecodeSnapshot:
		d.group.Go(func() { d.queue.tell(f.Decode()) })
	case node.SetAside:
		d.credentials.Remove(d.options.Config.Node.Data, d.logger.line)
		d.writer.Put(f)
	case node.Append, node.Journal:
		d.writer.Put(f)
	case node.StartAttempt:
		d.tasks.StartAttempt(f)
	case node.RunnerOrder:
		d.tasks.Order(f)
	case node.FetchFiles:
		d.tasks.FetchFiles(f)
	case node.SendResults:
		d.handover.Send(f.Grant)
	case node.AbortResults:
		d.handover.Abort(f.Fence)
	case node.ReadCopy:
		d.handover.ReadOutput(f.Read)
	case node.CountResults:
		d.group.Go(func() { d.queue.tell(node.ResultsCounted{OnlyHere: d.handover.OnlyHere()}) })
	case node.Bar:
		d.network.perform(f)
		d.MembersChanged()
	case node.ResolveSeeds:
		d.group.Go(d.seeds.Resolve)
	case node.LogLine:
		d.logger.line(f.Warn, f.Text)
	default:
		if !d.network.perform(f) {
			panic(fmt.Sprintf("an effect that nobody carries out: %T %+v", f, f))
		}
	}
}

// announce calls Ready once the node answers. From then on the service manager is
// told how it fares, and the configuration can be read again.
func (d *daemon) announce(ctx context.Context) {
	status, ok := d.status(ctx)
	if !ok {
		return // it stops already
	}
	if d.options.Ready != nil {
		d.options.Ready(Info{
			Socket: d.options.Config.Node.Socket, Addr: d.network.Addr(), DataDir: d.options.Config.Node.Data,
			Node: status.ID, Name: status.Name, Cluster: status.Cluster.ID,
		})
	}
	if d.options.Notify != nil {
		if status, ok = d.settled(ctx); !ok {
			return
		}
		line := statusLine(status)
		d.herald.ready(line)
		d.group.Go(func() { d.keepStatus(ctx, line) })
	}
	d.keepReloading(*d.policy.Load())
}

// settled is the status once the node is in its cluster, or has tried for a moment.
func (d *daemon) settled(ctx context.Context) (status.View, bool) {
	moment, cancel := context.WithTimeout(ctx, readyPatience)
	defer cancel()
	select {
	case <-d.Ask(moment, status.Await{Conditions: []node.Condition{{Kind: "ready"}}}):
	case <-moment.Done():
	}
	return d.status(ctx)
}

// status asks the node; false when it stops.
func (d *daemon) status(ctx context.Context) (status.View, bool) {
	reply, ok := <-d.Ask(ctx, status.Get{})
	status, is := reply.Body.(status.View)
	return status, ok && is
}

// serveClients serves the local API.
func (d *daemon) serveClients() *http.Server {
	server := &http.Server{
		Handler:           d.localAPI(),
		ReadHeaderTimeout: headerTime,
		IdleTimeout:       30 * time.Second,
		ErrorLog:          log.New(&complaints{log: d.logger.line, told: service.LogOnce{}}, "", 0),
	}
	quarter := linux.MaxOpenFiles() / 4
	socket := d.socket.Limit(server, min(max(quarter, fewestClients), mostClients), min(max(quarter-mostClients, 0), mostClients))
	d.group.Go(func() {
		err := server.Serve(socket)
		if !errors.Is(err, http.ErrServerClosed) && d.ctx.Err() == nil {
			d.logger.line(true, fmt.Sprintf("this node no longer answers on its socket: %v", err))
		}
	})
	return server
}

// closeServer lets clients hear their last answer, within reason.
func closeServer(server *http.Server) {
	late, cancel := context.WithTimeout(context.Background(), closing)
	defer cancel()
	if server.Shutdown(late) != nil {
		server.Close()
	}
}

// wallOffset is the wall clock minus the machine's.
func wallOffset() time.Duration { return time.Duration(time.Now().UnixNano()) - linux.BootClock() }
