package daemon

import (
	"cmp"
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"

	"hb/core"
	"hb/core/api"
	"hb/core/config"
	"hb/core/consensus/store"
	"hb/core/daemon/disk"
	"hb/core/daemon/identity"
	"hb/core/daemon/resources"
	"hb/core/daemon/service"
	"hb/core/daemon/transport"
	"hb/core/linux"
	"hb/core/locks/lease"
	"hb/core/node"
	"hb/core/tasks/confine"
	"hb/core/trust/pki"
)

// open takes everything a node needs of its machine, or says in one line what
// is missing and gives back what it took.
//
// Neither comes back when ctx has ended before everything was there.
func open(ctx context.Context, o Options) (d *daemon, fault *core.Fault) {
	credentials, fault := identity.Load(o.Config.Node.Data)
	if credentials != nil && o.Config.Node.Name == "" {
		o.Config.Node.Name = credentials.Current().Identity.Name // whatever the host is called by now
	}
	if fault == nil {
		fault = o.complete()
	}
	if fault == nil {
		fault = o.guarded(credentials != nil)
	}
	if fault != nil {
		return nil, fault
	}
	if o.IdleExit != 0 && !credentials.IsWorker() {
		return nil, core.Faultf(core.CodeUsage, "--idle-exit is only for workers, and this machine is none")
	}
	d = &daemon{options: o, queue: newQueue(), logger: newLogger(), credentials: credentials, herald: newHerald(o.Notify)}
	d.ctx, d.quit = context.WithCancel(context.Background())
	d.reloads = make(chan chan api.Reloaded)
	d.lookups = make(chan chan struct{})
	d.seeds = transport.NewSeeds(d.env(), o.Config.Node.Data, o.Config.Cluster.Seeds)
	d.damage = disk.NewMonitor(d.env(), o.Config.Node.Data)
	defer func() {
		if fault != nil {
			d.abandon()
		}
	}()
	// The data directory first: its lock keeps a second node with the same
	// configuration away from everything else.
	files, err := store.OS(o.Config.Node.Data)
	if err != nil {
		return d, service.FaultOf(err)
	}
	st, restored, fault := d.openStore(files)
	if fault != nil {
		return d, fault
	}
	d.store, d.files = st, files
	if fault := d.agreeWith(&restored); fault != nil {
		return d, fault
	}
	if credentials != nil {
		if err := pki.AddKeyChecksum(o.Config.Node.Data); err != nil {
			d.logger.line(false, "this node cannot add a checksum to its key: "+err.Error())
		}
	}
	d.openResults(restored.Identity)
	d.writer = d.newWriter(st)
	if fault, ok := d.untilPossible(ctx, d.openNetwork); fault != nil || !ok {
		if !ok {
			d.abandon()
			return nil, nil
		}
		return d, fault
	}
	if fault := d.openSocket(); fault != nil {
		return d, fault
	}
	if fault := d.openMetrics(); fault != nil {
		return d, fault
	}
	if fault := d.openTasks(core.NodeID(restored.Identity.GetNode()), restored.JournalDamaged != nil); fault != nil {
		return d, fault
	}
	unconfined := ""
	if err := confine.Check(o.Config.Node.Data); err != nil {
		unconfined = err.Error()
		d.logger.line(false, "this node cannot put tasks into control groups: "+unconfined+"; "+confine.Unconfined)
	}
	conf := &o.Config
	boot, err := linux.BootID()
	if err != nil {
		return d, core.Faultf(core.CodeIO, "%v", err)
	}
	d.machine = d.newMachine(node.Options{
		Name: conf.Node.Name, Version: o.Version, Addr: d.network.Addr(), Tags: conf.Node.Tags, Offer: d.policy.Load().Offer(),
		Detector: conf.Detector.Kind, Spread: conf.Detector.Spread, Period: conf.Detector.Period, Slots: conf.Node.Slots, Unconfined: unconfined, Unlimited: confine.Unlimited(),
		Overload: &d.slack.gauge, Boot: boot, Clock: lease.Clock(), Plain: d.credentials == nil, Vault: d.credentials.Vault(),
		Notary: d.credentials.Notary(), CertifiedUntil: d.credentials.Expiry(), RenewBefore: pki.RenewBefore,
		Seeds: len(conf.Cluster.Seeds) > 0 || o.Reload != nil, Beacons: d.network.HasBeacons(), Rand: newRand(), History: d.results.Records(), Events: d.results.Events(),
	}, restored)
	_ = st.Audit() // the writer's first one reports the same
	d.watchFiles(d.writer)
	return d, nil
}

// abandon gives back what a failed start had taken.
func (d *daemon) abandon() {
	d.quit()
	if d.socket != nil {
		d.socket.Close()
	}
	if d.scraped != nil {
		d.scraped.Close()
	}
	if d.network != nil {
		d.network.Close(0)
	}
	if d.results != nil {
		d.results.Close()
	}
	if d.store != nil {
		d.store.Close()
	}
}

// complete checks the options and fills in what was left out.
func (o *Options) complete() *core.Fault {
	if o.Log == nil {
		o.Log = io.Discard
	}
	own := &o.Config.Node
	if own.Slots <= 0 {
		own.Slots = resources.DefaultSlots()
	}
	if own.Name == "" {
		var fault *core.Fault
		if own.Name, fault = config.HostName(); fault != nil {
			return fault
		}
	}
	if len(own.Bind) == 0 {
		own.Bind = config.New().Node.Bind
	}
	if own.Data == "" || own.Socket == "" {
		return core.Faultf(core.CodeConfig, "a node needs a data directory and a socket")
	}
	return nil
}

// addresses reads IP:PORT as config has checked it.
func addresses(texts ...string) (all []netip.AddrPort) {
	for _, text := range texts {
		all = append(all, netip.MustParseAddrPort(text))
	}
	return all
}

// guarded keeps a node without credentials off the network.
func (o *Options) guarded(credentials bool) *core.Fault {
	switch {
	case o.Dev && credentials:
		return core.Faultf(core.CodeConfig, "%s contains credentials, but a --dev node runs without any", o.Config.Node.Data).
			WithHint("start the node without --dev, or choose another directory with --data")
	case credentials:
		return nil
	case !o.Dev && store.IsAside(o.Config.Node.Data):
		return core.Faultf(core.CodeConfig, "this machine has left its cluster: %s contains no credentials any more", o.Config.Node.Data).
			WithHint("hb join TOKEN makes it a member again; systemctl disable hb.service keeps the next boot from starting it")
	case !o.Dev && store.HasIdentity(o.Config.Node.Data) && pki.Present(o.Config.Node.Data):
		_, err := pki.Load(o.Config.Node.Data)
		return identity.LoadFault(cmp.Or(err, errors.New("the credentials have just changed")))
	case !o.Dev:
		return core.Faultf(core.CodeConfig, "this machine is not a member of a cluster yet: %s contains no credentials", o.Config.Node.Data).
			WithHint("hb init creates a cluster; hb join TOKEN joins one; hb node --dev needs no credentials, but works on loopback only")
	}
	for _, at := range addresses(o.Config.Node.Bind...) {
		if !at.Addr().IsLoopback() {
			return core.Faultf(core.CodeConfig, "without credentials a node may listen on loopback only, not on %v", at).
				WithHint("to try hb on this machine, give --bind 127.0.0.1:%d; for a real cluster, type hb init or hb join, which give this machine credentials, and start the node without --dev", at.Port())
		}
	}
	return nil
}

// agreeWith compares the credentials with what else the disk says of the node. Who
// is no member yet is whom its certificate names.
func (d *daemon) agreeWith(r *node.Restored) *core.Fault {
	if d.credentials == nil {
		return nil
	}
	if id := r.Identity; id != nil && len(id.Cluster) == len(core.ClusterID{}) {
		return d.credentials.CheckOwner(d.options.Config.Node.Data, core.NodeID(id.Node), core.ClusterID(id.Cluster))
	}
	r.Node = d.credentials.Current().Identity.Node
	return nil
}

// openStore opens the data directory, and founds a cluster in it if that is
// wanted and it belongs to none.
func (d *daemon) openStore(files store.FS) (*store.Store, node.Restored, *core.Fault) {
	none, o, log := node.Restored{}, &d.options, d.logger.line
	st, found, err := store.Open(files)
	if err != nil {
		return nil, none, service.FaultOf(err)
	}
	for _, remark := range found.Remarks {
		log(false, remark)
	}
	if found.JournalDamaged != nil {
		log(true, fmt.Sprintf("this node's journal of tasks was damaged, so it may have forgotten attempts: %v", found.JournalDamaged))
	}
	if damage := cmp.Or(found.Damaged, found.Lost); damage != nil {
		d.damage.Record(fmt.Sprintf("%v. Other voters, if any, have what it lost; an only voter has lost changes, and repeats fencing tokens unless you stop it and run hb recover --force, or hb snapshot restore if that finds no log", damage))
	} else if found.JournalDamaged != nil {
		d.damage.Record(fmt.Sprintf("%v. It may have forgotten attempts", found.JournalDamaged))
	}
	restored := node.Restored{
		Identity: found.Identity, Instance: found.Instance, Hard: found.Hard, Snapshot: found.Snapshot,
		Entries: found.Entries, Journal: found.Journal, Damaged: found.Damaged, JournalDamaged: found.JournalDamaged,
		JournalTorn: found.JournalTorn,
	}
	if found.Doubt != nil {
		restored.DoubtTerm, restored.DoubtIndex = found.Doubt.Term, found.Doubt.Index
	}
	if fault := foundCluster(st, &restored, o); fault != nil {
		st.Close()
		return nil, none, fault
	}
	return st, restored, nil
}

func foundCluster(st *store.Store, r *node.Restored, o *Options) *core.Fault {
	if !o.Found {
		return nil
	}
	if id := r.Identity; id != nil {
		if o.Config.Cluster.Name != "" && id.ClusterName != o.Config.Cluster.Name {
			return core.Faultf(core.CodeBadInput, "%s belongs to the cluster %q, not to %q", o.Config.Node.Data, id.ClusterName, o.Config.Cluster.Name).
				WithHint("choose another directory with --data, or leave that cluster first: hb leave")
		}
		return nil
	}
	r.Identity, r.Snapshot = node.Found(o.Config.Cluster.Name, o.Config.Log.Voters, newRand())
	// The identity is last: it makes the directory a member's.
	if err := st.SaveSnapshot(r.Snapshot, r.Snapshot.GetMetadata().GetIndex(), true); err != nil {
		return service.DiskFault(err)
	}
	if err := st.SaveIdentity(r.Identity); err != nil {
		return service.DiskFault(err)
	}
	return nil
}

// newRand is a generator that nobody else has the seed of.
func newRand() *rand.Rand {
	var seed [16]byte
	crand.Read(seed[:])
	return rand.New(rand.NewPCG(binary.LittleEndian.Uint64(seed[:8]), binary.LittleEndian.Uint64(seed[8:])))
}
