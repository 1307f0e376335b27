package daemon

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"path/filepath"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/consensus/recovery"
	"hb/core/control"
	"hb/core/daemon/access"
	"hb/core/daemon/accounts"
	"hb/core/daemon/disk"
	"hb/core/daemon/executor"
	"hb/core/daemon/handover"
	"hb/core/daemon/identity"
	"hb/core/daemon/inputs"
	"hb/core/daemon/policy"
	"hb/core/daemon/resources"
	"hb/core/daemon/results"
	"hb/core/daemon/service"
	"hb/core/daemon/taskfiles"
	"hb/core/files/blobs"
	"hb/core/linux"
	"hb/core/node/status"
	"hb/core/tasks/runnerlink"
	"hb/core/wire"
)

// This file creates the services and connects them to each other. A closure stands where the
// service that it calls is created later.

// core/control finds these by type assertion.
var _ interface {
	control.Files
	control.Reserves
	control.Deltas
	control.Replicas
	control.Meter
	control.Keeper
	control.Deleter
	control.Drainer
	control.Results
	control.Reloader
	control.Accounts
} = (*daemon)(nil)

// Kept implements control.Keeper.
func (d *daemon) Kept(ctx context.Context) *api.Kept { return d.results.Status(ctx) }

// SearchAccount implements control.Accounts.
func (d *daemon) SearchAccount(ctx context.Context, spec *wire.Spec) { d.accounts.Search(ctx, spec) }

// Damage implements control.Keeper.
func (d *daemon) Damage(hasLeader bool) string { return d.damage.Status(hasLeader) }

// Left implements control.Files. It finds the copies of results, too.
func (d *daemon) Left(ctx context.Context, t *wire.Task, q control.FileQuery) (io.ReadCloser, error) {
	return d.handover.Left(ctx, t, q)
}

// Release implements control.Results.
func (d *daemon) Release(ctx context.Context, q control.Release) (api.ResultSet, func(), error) {
	sole, keepResults, err := d.handover.Release(ctx, q)
	if !q.Leaving || err != nil {
		return sole, keepResults, err
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(q.Limit, math.MaxInt64))
	defer cancel()
	ended, unlisted := d.handover.EndedBlobs(ctx)
	keepBlobs, err := d.PassOn(ctx, ended...)
	err = cmp.Or(err, unlisted)
	if err != nil && sole.Count > 0 { // the caller names those results
		sole.Why, err = sole.Why+"; also, "+err.Error(), nil
	}
	return sole, func() {
		keepResults()
		keepBlobs()
	}, err
}

// LostWith implements control.Results.
func (d *daemon) LostWith(ctx context.Context, machine status.MemberView) (api.ResultSet, error) {
	return d.handover.LostWith(ctx, machine)
}

// OtherFiles implements control.Results.
func (d *daemon) OtherFiles(ctx context.Context) (api.ResultSet, error) {
	return d.handover.OtherFiles(ctx)
}

// NewCensus implements control.Results.
func (d *daemon) NewCensus() control.Census { return d.handover.NewCensus() }

func (d *daemon) env() service.Env {
	return service.Env{Context: d.ctx, Ask: d.Ask, Tell: d.queue.tell, Log: d.logger.line, Go: d.group.Go}
}

func (d *daemon) openResults(id *wire.Identity) {
	d.results = results.Open(d.env(), results.Options{
		DataDir: d.options.Config.Node.Data, Keep: cmp.Or(d.options.Config.Output.Keep, ledger.DefaultKeep), Damaged: d.damage.RecordHistory,
		Worker:     d.credentials.IsWorker(),
		Replay:     func(upTo uint64) (ledger.Moved, error) { return recovery.Moved(d.files, upTo) },
		LiveFences: d.liveFences,
	})
	d.claimHistory(id)
}

// liveFences returns the attempts whose output and files must stay, and whether all are known yet.
func (d *daemon) liveFences() ([]core.Fence, bool) {
	running, known := d.tasks.LiveFences()
	return append(running, d.handover.Sending()...), known
}

// claimHistory sets the owner of the history, if that is known.
func (d *daemon) claimHistory(id *wire.Identity) {
	self, cluster := core.NodeID(id.GetNode()), id.GetCluster()
	if len(cluster) == 0 && d.credentials != nil { // it is about to join
		certified := d.credentials.Current().Identity
		self, cluster = certified.Node, certified.Cluster[:]
	}
	d.results.Claim(self, cluster)
}

func (d *daemon) newWriter(st disk.Store) *disk.Writer {
	return disk.NewWriter(d.env(), disk.Options{Store: st, Files: d.files, Written: d.queue.written, SyncHistory: d.results.Sync, Repaired: d.damage.Record})
}

func (d *daemon) watchFiles(w *disk.Writer) {
	checkCredentials := func() *core.Fault { return d.credentials.CheckFiles(d.options.Config.Node.Data) }
	d.group.Go(func() { d.damage.Watch(w, checkCredentials) })
}

func (d *daemon) newRenewer() *identity.Renewer {
	return identity.NewRenewer(d.env(), d.credentials, identity.RenewerOptions{
		DataDir: d.options.Config.Node.Data, Version: d.options.Version, Seeds: d.seeds.All, Rejections: d.network.Rejections,
		Dial: d.network.DialAnonymous,
	})
}

// openSocket opens the local socket, unless the node has opened it while it waited to start.
func (d *daemon) openSocket() (fault *core.Fault) {
	if d.socket == nil {
		d.socket, fault = access.Listen(d.env(), d.accessOptions(&d.options))
	}
	return fault
}

func (d *daemon) accessOptions(o *Options) *access.Options {
	return &access.Options{Config: o.Config, Dev: o.Dev || o.Ephemeral, AttemptPID: func(f core.Fence) (int, bool) { return d.tasks.AttemptPID(f) }}
}

func (d *daemon) newPolicy(o *Options) policy.Policy {
	if n := resources.HiddenGPUs(&o.Config); n > 0 {
		d.logger.line(true, fmt.Sprintf("this node does not offer %d of the GPUs in its hb.toml: its CUDA_VISIBLE_DEVICES lists fewer", n))
	}
	options := policy.Options{Config: o.Config, Dev: o.Dev || o.Ephemeral, TellSocket: o.Ephemeral, Has: resources.Amounts(&o.Config), Boot: linux.BootHash(), Kernel: linux.KernelRelease()}
	options.Worker = d.credentials.IsWorker()
	return policy.New(&options, d.logger.line)
}

func (d *daemon) openTasks(id core.NodeID, journalDamaged bool) *core.Fault {
	o := &d.options
	dir, err := filepath.Abs(o.Config.Node.Data)
	if err != nil {
		return service.DiskFault(err)
	}
	d.policy.Store(new(d.newPolicy(o)))
	d.Manager = d.newFiles(dir)
	d.accounts = accounts.New(d.env(), accounts.Options{Has: d.hasAccount, Call: d.Call})
	name := o.Config.Node.Name
	results := handover.Options{DataDir: dir, Worker: d.credentials.IsWorker(), Store: handover.OpenStore(dir), Files: d.Manager}
	if d.credentials.IsWorker() {
		identity := d.credentials.Current().Identity
		name = identity.Name // the cluster knows it by no other
		results.ID = identity.Node
	}
	results.Store.Damaged = func(path string) {
		d.logger.line(true, path+" is damaged and was deleted; those results are read from another member's copy")
		d.handover.DroppedEarly()
	}
	d.handover = handover.New(d.env(), results)
	d.results.SetCopies(d.handover)
	d.inputs = inputs.New(d.env(), inputs.Options{Worker: d.credentials.IsWorker(), Files: d.Manager, Left: d.handover.Left})
	d.Inputs = d.inputs
	d.tasks = executor.New(d.env(), executor.Options{
		Runner: runnerlink.Options{DataDir: dir, Linger: lingering(o), Build: o.Version, Untuned: !tuned()},
		Policy: *d.policy.Load(), Name: name, ID: id, JournalDamaged: journalDamaged, Noop: o.Nothing, Files: d.Manager, MakeRoom: d.results.MakeRoom,
		Worker:     d.credentials.IsWorker(),
		MemoryLeft: resources.MemoryLeft,
		OpenSecret: func(key string) ([]byte, *core.Fault) { return d.machine.Secret(key) },
	})
	return nil
}

func (d *daemon) newFiles(dataDir string) *taskfiles.Manager {
	store := blobs.Open(filepath.Join(dataDir, "blobs"))
	store.Damaged = func(path string) {
		d.logger.line(true, path+" is damaged and was deleted; if a task needs it, it is fetched from another member")
	}
	return taskfiles.New(taskfiles.Options{
		DataDir: dataDir, Store: store, Addr: d.network.Addr(), Dial: d.network.Call, DialWorker: d.callWorker, Worker: d.credentials.IsWorker(),
		Ask: d.Ask, Ended: d.results.Blobs, Warn: func(text string) { d.logger.line(true, text) }, Spawn: d.group.Go, Context: d.ctx,
		Lost: func(path string) {
			text := path + " is damaged or missing, and no member has a copy. hb snapshot save names the schedule or task that needs it: add or submit that again"
			d.logger.line(true, text)
			d.damage.Record(text)
		},
	})
}
