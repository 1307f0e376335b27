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

// replicas measures the commands a second of a state machine with a replica on each of three
// members, by turns with the puts of etcd. The clients share the replicas, as they share a
// connection to each member of etcd.
func (b *bench) replicas(ctx context.Context) ([]row, error) {
	const clients, turns, goal = 64, 3, 2
	nodes, end, err := b.cluster(3)
	if err != nil {
		return nil, err
	}
	defer end()
	if err := settled(ctx, nodes); err != nil {
		return nil, err
	}
	var proposers []putter
	for _, i := range nodes {
		replica, err := client.New(i.socket()).Replicate(ctx, "bench", make(registers, benchKeys*entryBytes))
		if err != nil {
			return nil, err
		}
		defer replica.Close()
		proposers = append(proposers, func(ctx context.Context) error {
			command := make([]byte, 2+entryBytes)
			binary.BigEndian.PutUint16(command, rand.N[uint16](benchKeys))
			_, err := replica.Propose(ctx, command)
			return err
		})
	}
	rivals := []*rival{served("hb", func(n int) putter { return proposers[n%len(proposers)] }, nil)}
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
	var rate, p99 []float64
	for _, all := range loads { // the first turn only warms up
		rate = append(rate, median(all[1:], load.rate))
		p99 = append(p99, median(all[1:], func(l load) float64 { return quantile(l.took, 0.99).Seconds() }))
	}
	rows := []row{
		{name: fmt.Sprintf("commands a second of a state machine, %d bytes, clients: %d", entryBytes, clients), measured: beside(rivals, rate, whole), met: true},
		{name: "  p99 of that", measured: beside(rivals, p99, inTime), met: true},
	}
	if len(rivals) == 1 {
		return append(rows, row{"beside etcd", "SKIPPED: it is neither built nor installed; scripts/bench --only replicas builds it", "", true}), nil
	}
	rows[0].goal, rows[0].met = fmt.Sprintf("≥ %d × etcd", goal), rate[0] >= goal*rate[1]
	return rows, nil
}
