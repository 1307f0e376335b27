package inputs

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"

	"hb/core"
	"hb/core/fetch"
)

// This file divides the inputs of a worker's attempt among the members that have them, so that they cross only
// one link. The share of a machine is what that machine has made.

// maker returns the machine in whose share an input is.
func (g *gathering) maker(input fetch.Input) core.NodeID {
	if g.Any { // one member must see all of them, to know if any exists
		input = g.Inputs[0]
	}
	return core.NodeID(lastAttempt(g.preferred(input[0].Element)).Node)
}

// makers returns the machines that have a share, sorted.
func (p plan) makers() []core.NodeID {
	found := map[core.NodeID]bool{}
	for _, g := range p {
		for _, input := range g.Inputs {
			found[g.maker(input)] = true
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// keep removes the shares for which wanted returns false.
func (p plan) keep(wanted func(maker core.NodeID) bool) {
	for _, g := range p {
		g.Inputs = slices.DeleteFunc(slices.Clone(g.Inputs), func(input fetch.Input) bool { return !wanted(g.maker(input)) })
	}
}

// version returns a word that changes with the shares. A retry may succeed between two requests of a worker.
func (p plan) version() string {
	sum := fnv.New64a()
	for _, g := range p {
		for _, input := range g.Inputs {
			sum.Write(binary.BigEndian.AppendUint64(nil, lastAttempt(g.preferred(input[0].Element)).Fence))
		}
	}
	return strconv.FormatUint(sum.Sum64(), 16)
}
