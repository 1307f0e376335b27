package sim

import (
	"io"
	"time"

	"hb/core/consensus/replog"
	"hb/core/node"
	"hb/core/tasks/supervise"
)

// Options says which world to make. The zero value of a field means what its
// comment says.
type Options struct {
	// Seed is where all chance comes from.
	Seed uint64
	// Nodes is the number of hosts; default 5. The first founds the cluster.
	Nodes int
	// Time is how much virtual time Run simulates; default one minute.
	Time time.Duration
	// Quiet is how much of it, at the end, is healed and free of faults;
	// default a third.
	Quiet time.Duration
	// Linger is how long tasks go on without their node; default for ever.
	Linger time.Duration
	// Slots is how many tasks a node runs at once; default 2.
	Slots int
	// Detector and Spread are the nodes' failure detector and how news of
	// members leaves them; default what a node's are.
	Detector, Spread string
	// Sealed gives all nodes credentials, so that they seal their datagrams; in
	// Run, every third seed has it.
	Sealed bool
	// Tokens lets only the founder in from the beginning: the others need a join
	// token (admission.Enroll) before they start. It takes Sealed.
	Tokens bool
	// Workers is how many of the last hosts are workers (workers.go). It takes Sealed, and is not for Run.
	Workers int
	// DownAfter is the --down-after of the honest workers' token.
	DownAfter time.Duration
	// Voters is how many nodes vote; default 3.
	Voters int
	// Cores is how many processor cores all hosts share (cpu.go); by default nothing
	// takes processor time.
	Cores float64
	// Net is the network in ordinary times; the zero value is a healthy one.
	Net Network
	// Disk is the disks in ordinary times; the zero value is healthy.
	Disk Storage
	// Log bounds the nodes' logs. The default makes snapshots frequent in every
	// second seed, and leaves the production's bounds in the others.
	Log replog.Limits
	// Limits are those of the nodes' slices and caches; default those of production.
	Limits node.Limits
	// Faults is what goes wrong during Run; the zero value is nothing.
	Faults Faults
	// Lasting is the chance, in percent, that some links stay broken when the faults
	// end, and work must finish all the same (liveness.go).
	Lasting int
	// Drills has Run end with a recovery or a rollback of a second cluster (drill.go), and every
	// second seed with a third that has workers (pool.go). A series of failovers follows (failover.go).
	Drills bool
	// Clients is how many clients work during Run; default 4.
	Clients int
	// Watch sees every call of a client when it is over, and every task when the
	// log first tells something new of it; nil: nobody does.
	Watch func(Seen)
	// Trace gets every event and effect as a line; nil writes none.
	Trace io.Writer

	hashed bool // the caller reports the World's Hash
}

// Network is how datagrams and frames fare. Probabilities are 0 to 1.
type Network struct {
	// Delay is the least one-way delay, default 100 µs; Jitter the mean of the
	// exponentially distributed rest, default 200 µs.
	Delay, Jitter time.Duration
	// Loss, Duplicate and Reorder are the probabilities that a datagram is
	// dropped, that it arrives twice, and that it is overtaken. A lost piece of
	// a stream is sent again and only costs time.
	Loss, Duplicate, Reorder float64
	// Stragglers lets frames outlive their connections, and take side streams (stragglers.go).
	Stragglers bool
	// BulkQueue is the longest additional wait of a bulk frame, as on a thin link. It needs Stragglers.
	BulkQueue time.Duration
}

// Storage is how long disks take.
type Storage struct {
	// Sync is the least time of one sync, default 300 µs; Jitter the mean of
	// the exponentially distributed rest, default 300 µs.
	Sync, Jitter time.Duration
}

// Faults says how often something goes wrong and how likely each kind is among
// the faults: weights, zero for never.
type Faults struct {
	// Every is the mean time between two faults; default 1.5 s.
	Every time.Duration
	// Length is the mean time that a fault lasts; default 2 s.
	Length time.Duration
	// Pause stops a process for a while (SIGSTOP); its mail waits.
	Pause int
	// Kill ends a process (SIGKILL) and starts it again later; its tasks go on.
	Kill int
	// Runner ends a runner process (SIGKILL), half of the time its node, too.
	Runner int
	// Power cuts a host's power: processes and unsynced writes are lost.
	Power int
	// Blackout is Power for all hosts at once.
	Blackout int
	// Partition splits the hosts in two groups; OneWay lets one direction pass.
	Partition, OneWay int
	// Firewall lets nobody connect to a host for a while, nor speak on connections that were
	// made to it. Datagrams pass, and it can connect to others.
	Firewall int
	// Loss is a burst of lost, late and doubled datagrams.
	Loss int
	// SlowDisk makes one disk a hundred times slower for a while.
	SlowDisk int
	// Clock makes one wall clock jump.
	Clock int
	// WrongClock sets one wall clock days ahead or behind, and often leaves it so.
	WrongClock int
	// RollBack puts one disk back to a copy of some seconds before.
	RollBack int
	// Disaster is, in percent, how many runs end with the loss of all hosts, and go on from
	// a snapshot or an old disk (disaster.go).
	Disaster int
	// Stop is an orderly end (SIGTERM) and a later start, or an orderly restart.
	Stop int
	// Rot ends a host and turns bits of its disk over before it comes back; Wipe
	// brings it back with an empty disk. Both strike one disk at a time, until
	// the voters no longer rest on what it held (wound.go).
	Rot, Wipe int
	// FailSync makes the next sync of a disk fail, which ends its node; Full
	// leaves a disk no room for a while.
	FailSync, Full int
	// Sever breaks the connections between two hosts with all that is under way
	// in them, such as half a snapshot.
	Sever int
	// Move gives a host another address, running or as a clone; Removal restarts all at new ones.
	Move, Removal int
	// Ambush is, in percent, how often a message of an election brings
	// misfortune on those between whom it travels, within its own time of
	// travel; messages about tasks do so ten times more rarely.
	Ambush float64
	// Reload takes from a member, for a while, some of what tasks can need.
	Reload int
	// Stall has a runner process start nothing for a while.
	Stall int
	// Link breaks some links for a while, in one of the ways of Link.
	Link int
	// HungDisk stalls one disk; SlowStorage slows or stalls all at once; Freeze pauses all processes.
	HungDisk, SlowStorage, Freeze int
	// Voters has an operator change the number of voters, or promote or demote a member. Leave has
	// a member leave, and a new one take its host.
	Voters, Leave int
}

// none reports whether nothing goes wrong.
func (f Faults) none() bool { return f == Faults{Every: f.Every} }

// AllFaults is every kind of fault, in the proportions that DrawOptions varies.
func AllFaults() Faults {
	return Faults{
		Every: 1500 * time.Millisecond,
		Pause: 3, Kill: 4, Runner: 2, Power: 3, Blackout: 1, Partition: 4, OneWay: 2,
		Loss: 2, SlowDisk: 2, Clock: 1, Stop: 1, Ambush: 10,
		WrongClock: 2, RollBack: 2, Disaster: 25,
		Rot: 2, Wipe: 1, FailSync: 1, Full: 2, Sever: 1, Move: 1, Removal: 1, Reload: 2, Firewall: 3,
		Link: 2, Stall: 1, HungDisk: 1, SlowStorage: 1, Freeze: 1, Voters: 3, Leave: 1,
	}
}

// DrawOptions returns the run of a seed. Each seed has only some kinds of faults, at its own rate
// and strength: where all kinds strike, each hides what a series of another would lead to.
func DrawOptions(seed uint64) Options {
	luck, f := chance(seed, "options"), AllFaults()
	share := 0.15 + 0.85*luck.Float64()
	for _, kind := range f.kinds() {
		if *kind.weight *= 1 + luck.IntN(4); luck.Float64() > share {
			*kind.weight = 0
		}
	}
	f.Every, f.Length, f.Ambush = 750*time.Millisecond<<luck.IntN(3), time.Second<<luck.IntN(3), float64(10*luck.IntN(3))
	voters := []int{1, 3, 3, 3, 3, 3, 5, 5}[luck.IntN(8)]
	return Options{Seed: seed, Nodes: 5, Voters: voters, Time: time.Minute, Faults: f, Lasting: 50, Drills: true}
}

func (o Options) withDefaults() Options {
	o.Nodes = or(o.Nodes, 5)
	o.Time = or(o.Time, time.Minute)
	o.Quiet = or(o.Quiet, o.Time/3)
	o.Slots = or(o.Slots, 2)
	o.Linger = or(o.Linger, supervise.Forever)
	o.Clients = or(o.Clients, 4)
	o.Net.Delay = or(o.Net.Delay, 100*time.Microsecond)
	o.Net.Jitter = or(o.Net.Jitter, 200*time.Microsecond)
	o.Disk.Sync = or(o.Disk.Sync, 300*time.Microsecond)
	o.Disk.Jitter = or(o.Disk.Jitter, 300*time.Microsecond)
	if o.Log == (replog.Limits{}) && o.Seed%2 == 0 {
		o.Log = shortLog()
	}
	o.Faults.Every = or(o.Faults.Every, 1500*time.Millisecond)
	return o
}

func or[T comparable](v, otherwise T) T {
	var zero T
	if v == zero {
		return otherwise
	}
	return v
}
