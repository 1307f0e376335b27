package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"hb/core/client"
)

// benchKeys is how many keys the commands choose from, as etcd's puts do.
const benchKeys = 10_000

// registers is a state machine with benchKeys values of entryBytes each. A command is the
// number of a key, in two bytes, and its new value.
type registers []byte

func (r registers) Apply(command []byte) []byte {
	copy(r[int(binary.BigEndian.Uint16(command))*entryBytes:], command[2:])
	return nil
}

func (r registers) Snapshot() ([]byte, error) { return r, nil }

func (r registers) Restore(snapshot []byte) error {
	copy(r, snapshot)
	return nil
}

// replicas measures the speed and the memory of state machines.
func (b *bench) replicas(ctx context.Context) ([]row, error) {
	speed, err := b.replicaSpeed(ctx)
	if err != nil {
		return nil, err
	}
	memory, err := b.replicaMemory(ctx)
	return append(speed, memory...), err
}

// withReplicas starts three members of an hb with a replica on each. The caller calls end, also
// after an error.
func (b *bench) withReplicas(ctx context.Context, name, hb string) (r *rival, end func(), err error) {
	nodes, stop, err := b.clusterOf(3, func(i *instance) { i.hb = hb })
	if err != nil {
		return nil, func() {}, err
	}
	var replicas []*client.Replica
	end = func() {
		closeAll(replicas)
		stop()
	}
	if err := settled(ctx, nodes); err != nil {
		return nil, end, err
	}
	for _, i := range nodes {
		replica, err := client.New(i.socket()).Replicate(ctx, "bench", make(registers, benchKeys*entryBytes))
		if err != nil {
			return nil, end, err
		}
		replicas = append(replicas, replica)
	}
	return served(name, func(n int) putter {
		return func(ctx context.Context) error {
			command := make([]byte, 2+entryBytes)
			binary.BigEndian.PutUint16(command, rand.N[uint16](benchKeys))
			_, err := replicas[n%len(replicas)].Propose(ctx, command)
			return err
		}
	}, nil), end, nil
}

func closeAll(replicas []*client.Replica) {
	for _, r := range replicas {
		_ = r.Close() // it never fails
	}
}

// replicaSpeed measures the commands a second of a state machine, by turns with another hb and
// the puts of etcd. The clients share the replicas, as they share a connection to each member of etcd.
func (b *bench) replicaSpeed(ctx context.Context) ([]row, error) {
	const clients, turns, goal = 64, 3, 2
	var rivals []*rival
	for i, hb := range b.programs() {
		r, end, err := b.withReplicas(ctx, []string{"hb", "the other hb"}[i], hb)
		defer end()
		if err != nil {
			return nil, err
		}
		rivals = append(rivals, r)
	}
	if b.etcdProgram() != nil {
		members, stop, err := b.etcdCluster(ctx, 3)
		if err != nil {
			return nil, err
		}
		defer stop()
		rivals = append(rivals, served("etcd", func(n int) putter { return members[n%len(members)].put(entryBytes) }, nil))
	}
	loads := make([][]load, len(rivals))
	for _, length := range append([]time.Duration{time.Second}, slices.Repeat([]time.Duration{b.length}, turns)...) {
		for i, r := range rivals {
			l, err := r.drive(ctx, clients, length)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", r.name, err)
			}
			loads[i] = append(loads[i], l)
		}
	}
	var rate, p99 []summary
	for _, all := range loads { // the first turn only warms up
		rate = append(rate, summarizeRates(figuresOf(all[1:], load.rate)))
		p99 = append(p99, summarizeCosts(figuresOf(all[1:], load.p99)))
	}
	rows := []row{
		{name: fmt.Sprintf("commands a second of a state machine, %d bytes, clients: %d", entryBytes, clients), measured: beside(rivals, rate, whole), met: true},
		{name: "  p99 of that", measured: beside(rivals, p99, inTime), met: true},
	}
	if b.beside() != "" {
		ratio := rate[0].median / rate[1].median
		rows = append(rows, row{"  commands, relative to the other hb", fmt.Sprintf("%.2f", ratio), "≥ 1", ratio >= 1})
	}
	if b.etcdProgram() == nil {
		return append(rows, row{"beside etcd", "SKIPPED: it is neither built nor installed; scripts/bench --only replicas builds it", "", true}), nil
	}
	rows[0].goal, rows[0].met = fmt.Sprintf("≥ %d × etcd", goal), rate[0].median >= goal*rate[len(rate)-1].median
	return rows, nil
}
