package probe

import (
	"cmp"
	"fmt"
	"slices"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
)

// meshTotal sums up the meshes of hb probe --mesh --count. It has the members of the first.
type meshTotal struct {
	mesh   *api.Mesh
	probes int
	trips  []roundTrips // of each pair
}

func (t *meshTotal) add(mesh *api.Mesh) {
	if t.probes++; t.mesh == nil {
		t.mesh, t.trips = mesh, make([]roundTrips, len(mesh.Pairs))
		for i, p := range mesh.Pairs {
			t.trips[i].add(p.Pings, p.RTT)
		}
		return
	}
	later := newMatrix(mesh)
	places := make([]int, len(t.mesh.Members)) // in the later mesh; negative: not there
	for i := range t.mesh.Members {
		m := &t.mesh.Members[i]
		places[i] = slices.IndexFunc(mesh.Members, func(other api.MeshMember) bool { return other.ID == m.ID })
		m.Answered = m.Answered || places[i] >= 0 && mesh.Members[places[i]].Answered
	}
	next := 0
	for i, from := range places {
		for j, to := range places {
			if i != j && from >= 0 && to >= 0 {
				t.addPair(next, later.pairs[from][to])
			}
			next += count(i != j)
		}
	}
}

func (t *meshTotal) addPair(i int, p api.MeshPair) {
	sum, trips := &t.mesh.Pairs[i], &t.trips[i]
	trips.add(p.Pings, p.RTT)
	sum.Pings, sum.RTT, sum.Packets = trips.pings, trips.mean(), sum.Packets.Add(p.Packets)
	sum.Status = cmp.Or(p.Status, sum.Status)
	if !yes(sum.Arrives) {
		sum.Arrives = cmp.Or(p.Arrives, sum.Arrives)
	}
}

// printSummary prints a line for each direction; of many members, for those that lose packets.
func (t *meshTotal) printSummary(c *console.Console) error {
	table := &render.Table{
		Header: []string{"FROM", "TO", "SENT", "LOSS", "BEST", "AVG", "WORST", "ONE WAY", "LARGE"},
		Drop:   []string{"BEST", "WORST", "SENT"},
	}
	for _, p := range t.mesh.Pairs {
		if len(t.mesh.Members) <= widestMatrix || pairDamage(p) != "" {
			table.Rows = append(table.Rows, slices.Concat(
				[]string{p.From, p.To}, pingCells(p.Pings, p.RTT), []string{directionLoss(p.Packets), largeText(p.Packets)}))
		}
	}
	if len(table.Rows) == 0 {
		return nil
	}
	if _, err := fmt.Fprintf(c.Stdout, "\nsummary of %s:\n", render.Plural(t.probes, "probe")); err != nil {
		return err
	}
	return table.Write(c.Stdout, c.Width(), c.Color())
}

// pairDamage describes the partial loss in one direction, or returns "".
func pairDamage(p api.MeshPair) string {
	switch {
	case p.Packets.Lossy() && p.Packets.DropsLarge():
		return directionLoss(p.Packets) + " and large lost"
	case p.Packets.Lossy():
		return directionLoss(p.Packets) + " lost"
	case p.Packets.DropsLarge():
		return "large lost"
	case p.Packets == nil && p.Pings.Lossy():
		return pingLoss(p.Pings) + " unanswered"
	}
	return ""
}
