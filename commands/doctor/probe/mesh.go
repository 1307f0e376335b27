package probe

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"hb/commands/console"
	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// widestMatrix is the most members that are shown as a matrix. Above it, each has a line.
const widestMatrix = 16

// Mesh makes the targets, or all members, ping each other at once, and prints the result. dead
// names the members that are not tested. It returns exit code 1 if there are problems.
func Mesh(ctx context.Context, c *console.Console, cl *client.Client, o Options, dead []string) error {
	var total meshTotal
	ended := o.repeat(ctx, func(ctx context.Context) error {
		mesh, err := cl.ProbeMesh(ctx, o.Targets)
		if err == nil {
			total.add(mesh)
		}
		return err
	})
	if total.probes == 0 {
		return ended
	}
	return cmp.Or(ended, printMesh(c, o, &total, dead, brokenStreams(cl, total.mesh)))
}

// brokenStreams describes the links between members of a mesh on which the cluster
// has found TCP broken. The mesh itself tests only UDP.
func brokenStreams(cl *client.Client, mesh *api.Mesh) (problems []string) {
	ctx, cancel := context.WithTimeout(context.Background(), statusTime)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil {
		return nil
	}
	absent := func(end api.Named) bool {
		return !slices.ContainsFunc(mesh.Members, func(m api.MeshMember) bool { return m.Name == render.Text(end.Name) })
	}
	for _, l := range s.Links {
		if !l.UDPOnly && !slices.ContainsFunc(l.Between, absent) {
			problems = append(problems, "TCP: "+l.Text)
		}
	}
	return problems
}

// printMesh prints the sum of the meshes and their problems; with any, the exit code is 1.
func printMesh(c *console.Console, o Options, total *meshTotal, dead, streams []string) error {
	mesh := total.mesh
	dead = slices.DeleteFunc(dead, func(name string) bool {
		return slices.ContainsFunc(mesh.Members, func(m api.MeshMember) bool { return m.Name == name })
	})
	if len(dead) > 0 && c.Form == "table" && !c.Quiet {
		defer fmt.Fprintf(c.Stderr, "hb: %d dead, so not tested: %s\n", len(dead), render.Safe(hostlist.Few(dead)))
	}
	if len(mesh.Members) < 2 {
		fmt.Fprintln(c.Stderr, "hb: there is no other member to probe")
		return console.Exit(1)
	}
	m := newMatrix(mesh)
	table := m.table()
	switch {
	case c.Form == "plain":
		table = pairsTable(mesh)
	case c.Form == "table" && c.Width() > 0 && len(m.members) > widestMatrix:
		losers, all := m.losers(), table.Rows
		if _, err := fmt.Fprintf(c.Stdout, "%d of %d members hear each other\n", m.healthy(losers), len(m.members)); err != nil {
			return err
		}
		table.Rows = nil
		for _, i := range losers[:min(len(losers), mostFindings)] {
			table.Rows = append(table.Rows, all[i])
		}
	}
	if len(table.Rows) > 0 || c.Form != "table" {
		if err := c.Print(mesh, pairRecords(mesh), table); err != nil {
			return err
		}
	}
	if o.Summary && c.Form == "table" {
		if err := total.printSummary(c); err != nil {
			return err
		}
	}
	words := slices.Concat(m.problems(), streams)
	printNotes(c, words)
	if len(words) > 0 {
		return console.Exit(1)
	}
	return nil
}

// Sample chooses the members that take part in a mesh if there are too many. Otherwise it
// returns nil.
func Sample(members []api.Member) (ids []string) {
	living := slices.DeleteFunc(slices.Clone(members), func(m api.Member) bool { return m.Status == "dead" })
	chosen := doctor.Sample(living, api.MaxMesh+1)
	if len(chosen) <= api.MaxMesh {
		return nil
	}
	for _, m := range chosen[:api.MaxMesh] {
		ids = append(ids, m.ID)
	}
	return ids
}

func pairRecords(mesh *api.Mesh) (records []any) {
	for _, p := range mesh.Pairs {
		records = append(records, render.Record("hb.mesh-pair/1", p))
	}
	return records
}

// pairsTable returns the rows of -o plain. Scripts count its columns.
func pairsTable(mesh *api.Mesh) *render.Table {
	t := &render.Table{Header: []string{"FROM", "TO", "PACKETS", "RTT", "STATUS"}}
	for _, p := range mesh.Pairs {
		t.Rows = append(t.Rows, []string{p.From, p.To, fate(p), render.RTT(p.RTT), render.Text(p.Status)})
	}
	return t
}

// fate returns whether the packets of one direction arrive.
func fate(p api.MeshPair) string {
	switch {
	case p.Arrives == nil:
		return "unknown"
	case *p.Arrives:
		return "arrive"
	}
	return "lost"
}

// matrix is a mesh, indexed by the positions of its members.
type matrix struct {
	members []api.MeshMember
	pairs   [][]api.MeshPair // [from][to]
}

// newMatrix relies on the order of the pairs, because names need not be unique.
func newMatrix(mesh *api.Mesh) *matrix {
	m := &matrix{members: mesh.Members}
	next := 0
	for from := range mesh.Members {
		row := make([]api.MeshPair, len(mesh.Members))
		for to := range mesh.Members {
			if to != from && next < len(mesh.Pairs) {
				row[to] = mesh.Pairs[next]
				next++
			}
		}
		m.pairs = append(m.pairs, row)
	}
	return m
}

// table returns the matrix as a table, with senders as rows.
func (m *matrix) table() *render.Table {
	if len(m.members) > widestMatrix {
		return m.summary()
	}
	t := &render.Table{Header: []string{"FROM/TO"}}
	for from, member := range m.members {
		t.Header = append(t.Header, member.Name)
		t.Shrink = append(t.Shrink, member.Name)
		row := []string{member.Name}
		for to, p := range m.pairs[from] {
			if to == from {
				row = append(row, "")
				continue
			}
			cell := fate(p)
			if p.RTT != nil {
				cell = render.RTT(p.RTT)
			}
			if damage := pairDamage(p); damage != "" {
				cell += ", " + damage
			}
			if s := render.Text(p.Status); s != "" && s != "alive" {
				cell += " (" + s + ")"
			}
			row = append(row, cell)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// summary returns a table with one line for each member.
func (m *matrix) summary() *render.Table {
	t := &render.Table{Header: []string{"NAME", "ARRIVES AT", "HEARS", "SLOWEST", "LOST TO"}, Shrink: []string{"LOST TO"}}
	for i, member := range m.members {
		arrives, hears, slowest := 0, 0, (*float64)(nil)
		for j := range m.members {
			if j == i {
				continue
			}
			arrives += count(yes(m.pairs[i][j].Arrives))
			hears += count(yes(m.pairs[j][i].Arrives))
			if r := m.pairs[i][j].RTT; r != nil && (slowest == nil || *r > *slowest) {
				slowest = r
			}
		}
		of := "/" + strconv.Itoa(len(m.members)-1)
		t.Rows = append(t.Rows, []string{
			member.Name, strconv.Itoa(arrives) + of, strconv.Itoa(hears) + of, render.RTT(slowest),
			hostlist.Few(m.names(func(j int) bool { return loses(m.pairs[i][j]) })),
		})
	}
	return t
}

// losers returns the members that cause the losses. It repeatedly removes the member with the
// most lossy links, until no such link is left.
func (m *matrix) losers() (worst []int) {
	out := m.silent()
	for {
		most, at := 0, 0
		for i := range m.members {
			lost := len(m.names(func(j int) bool {
				return i != j && !out[i] && !out[j] && (loses(m.pairs[i][j]) || loses(m.pairs[j][i]))
			}))
			if lost > most {
				most, at = lost, i
			}
		}
		if most == 0 {
			return worst
		}
		worst, out[at] = append(worst, at), true
	}
}

// healthy counts the members that answered and are not among losers.
func (m *matrix) healthy(losers []int) (all int) {
	for i, member := range m.members {
		all += count(member.Answered && !slices.Contains(losers, i))
	}
	return all
}

// silent reports for each member whether it did not answer and no other member heard it.
func (m *matrix) silent() []bool {
	all := make([]bool, len(m.members))
	for i, member := range m.members {
		heard, missed := false, false
		for j := range m.members {
			heard = heard || j != i && yes(m.pairs[i][j].Arrives)
			missed = missed || j != i && no(m.pairs[i][j].Arrives)
		}
		all[i] = !member.Answered && missed && !heard
	}
	return all
}

// names returns the names of the members for which meant is true.
func (m *matrix) names(meant func(i int) bool) (list []string) {
	for i, member := range m.members {
		if meant(i) {
			list = append(list, member.Name)
		}
	}
	return list
}

// loses reports whether a direction loses some packets, or all.
func loses(p api.MeshPair) bool { return no(p.Arrives) || pairDamage(p) != "" }

func yes(b *bool) bool { return b != nil && *b }
func no(b *bool) bool  { return b != nil && !*b }

func count(b bool) int {
	if b {
		return 1
	}
	return 0
}

// RoundTrips returns the round-trip times of a mesh in seconds, from each member to each,
// and its problems. A time is -1 if packets are lost on the way there, and nil if unknown.
func RoundTrips(mesh *api.Mesh) (times [][]*float64, problems []string) {
	m := newMatrix(mesh)
	if len(m.members) > 1 {
		problems = m.problems()
	}
	for _, pairs := range m.pairs {
		row := make([]*float64, len(pairs))
		for to, pair := range pairs {
			if row[to] = pair.RTT; no(pair.Arrives) {
				row[to] = new(-1.0)
			}
		}
		times = append(times, row)
	}
	return times, problems
}
