package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"hb/commands/doctor"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/client"
	"hb/core/hostlist"
)

// widestMatrix is how many members are shown as a matrix; of more, each has a line.
const widestMatrix = 16

// runProbeMesh has all members, or those named, ping each other at once.
func runProbeMesh(c *call) error {
	ctx, cl, done, err := c.asking()
	if err != nil {
		return err
	}
	defer done()
	whom, dead, err := meshMembers(ctx, c, cl)
	if err != nil {
		return err
	}
	var total meshTotal
	ended := c.repeatProbe(func(ctx context.Context) error {
		mesh, err := cl.ProbeMesh(ctx, whom)
		if err == nil {
			total.add(mesh)
		}
		return err
	})
	if total.probes == 0 {
		return ended
	}
	return cmp.Or(ended, printMesh(c, &total, dead, brokenStreams(cl, total.mesh)))
}

// brokenStreams describes the links between members of a mesh on which the cluster
// has found TCP broken. The mesh itself tests only UDP.
func brokenStreams(cl *client.Client, mesh *api.Mesh) (problems []string) {
	ctx, cancel := context.WithTimeout(context.Background(), answerTime)
	defer cancel()
	s, err := cl.Status(ctx)
	if err != nil {
		return nil
	}
	absent := func(end api.Named) bool {
		return !slices.ContainsFunc(mesh.Members, func(m api.MeshMember) bool { return m.Name == orEmpty(end.Name) })
	}
	for _, l := range s.Links {
		if !l.UDPOnly && !slices.ContainsFunc(l.Between, absent) {
			problems = append(problems, "TCP: "+l.Text)
		}
	}
	return problems
}

// printMesh prints the sum of the meshes and their problems; with any, the exit code is 1.
func printMesh(c *call, total *meshTotal, dead, streams []string) error {
	mesh := total.mesh
	dead = slices.DeleteFunc(dead, func(name string) bool {
		return slices.ContainsFunc(mesh.Members, func(m api.MeshMember) bool { return m.Name == name })
	})
	if len(dead) > 0 && c.form == "table" && !c.quiet {
		defer fmt.Fprintf(c.stderr, "hb: %d dead, so not tested: %s\n", len(dead), render.Safe(hostlist.Few(dead)))
	}
	if len(mesh.Members) < 2 {
		fmt.Fprintln(c.stderr, "hb: there is no other member to probe")
		return exit(1)
	}
	m := newMatrix(mesh)
	table := m.table()
	switch {
	case c.form == "plain":
		table = pairsTable(mesh)
	case c.form == "table" && c.width() > 0 && len(m.members) > widestMatrix:
		losers, all := m.losers(), table.Rows
		if _, err := fmt.Fprintf(c.stdout, "%d of %d members hear each other\n", m.well(losers), len(m.members)); err != nil {
			return err
		}
		table.Rows = nil
		for _, i := range losers[:min(len(losers), mostFindings)] {
			table.Rows = append(table.Rows, all[i])
		}
	}
	if len(table.Rows) > 0 || c.form != "table" {
		if err := c.print(mesh, pairRecords(mesh), table); err != nil {
			return err
		}
	}
	if c.IsSet("count") && c.form == "table" {
		if err := total.printSummary(c); err != nil {
			return err
		}
	}
	words := slices.Concat(m.words(), streams)
	c.printNotes(slices.Concat(words, m.unmeasured()))
	if len(words) > 0 {
		return exit(1)
	}
	return nil
}

// meshMembers are those who take part: who is named, or all (none), or, of more than can, a
// choice. The dead, of which the mesh can tell nothing more, are only named.
func meshMembers(ctx context.Context, c *call, cl *client.Client) (ids, dead []string, err error) {
	if len(c.words) > 0 {
		ids, err = namesLike(ctx, cl, c.words)
		return ids, nil, err
	}
	list, err := cl.Members(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, m := range list.Members {
		if m.Status == "dead" {
			dead = append(dead, m.Name)
		}
	}
	ids = meshChoice(list.Members)
	if len(ids) > 0 && !c.quiet {
		fmt.Fprintf(c.stderr, "hb: %d of %d members take part; hb probe --mesh NAME... chooses others\n", len(ids), len(list.Members))
	}
	return ids, dead, nil
}

// meshChoice names those who take part where there are more members than can; else nobody.
func meshChoice(members []api.Member) (ids []string) {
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

func pairsTable(mesh *api.Mesh) *render.Table {
	t := &render.Table{Header: []string{"FROM", "TO", "PACKETS", "RTT", "STATUS", "LOSS", "ONE WAY", "LARGE"}}
	for _, p := range mesh.Pairs {
		t.Rows = append(t.Rows, []string{p.From, p.To, fate(p), rtt(p.RTT), orEmpty(p.Status), pingLoss(p.Pings), directionLoss(p.Packets), largeText(p.Packets)})
	}
	return t
}

// fate is what became of the packets of one direction.
func fate(p api.MeshPair) string {
	switch {
	case p.Arrives == nil:
		return "unknown"
	case *p.Arrives:
		return "arrive"
	}
	return "lost"
}

// matrix is a mesh by the places of its members.
type matrix struct {
	members []api.MeshMember
	pairs   [][]api.MeshPair // [from][to]
}

// newMatrix goes by the order of the pairs, since names may be borne twice.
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

// table is the matrix for people: from each row to each column.
func (m *matrix) table() *render.Table {
	if len(m.members) > widestMatrix {
		return m.summary()
	}
	t := &render.Table{Header: []string{"FROM/TO"}}
	for from, member := range m.members {
		t.Header = append(t.Header, member.Name)
		t.Shrink = append(t.Shrink, from+1)
		row := []string{member.Name}
		for to, p := range m.pairs[from] {
			if to == from {
				row = append(row, "")
				continue
			}
			cell := fate(p)
			if p.RTT != nil {
				cell = rtt(p.RTT)
			}
			if damage := pairDamage(p); damage != "" {
				cell += ", " + damage
			}
			if s := orEmpty(p.Status); s != "" && s != "alive" {
				cell += " (" + s + ")"
			}
			row = append(row, cell)
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// summary has one line for each member.
func (m *matrix) summary() *render.Table {
	t := &render.Table{Header: []string{"NAME", "ARRIVES AT", "HEARS", "SLOWEST", "LOST TO"}, Shrink: []int{4}}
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
			member.Name, strconv.Itoa(arrives) + of, strconv.Itoa(hears) + of, rtt(slowest),
			hostlist.Few(m.names(func(j int) bool { return loses(m.pairs[i][j]) })),
		})
	}
	return t
}

// losers are the members without which all others that are heard hear each other: again and
// again the one that loses packets to, or from, most of those that are left.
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

// well counts those who answered and hear each other.
func (m *matrix) well(losers []int) (all int) {
	for i, member := range m.members {
		all += count(member.Answered && !slices.Contains(losers, i))
	}
	return all
}

// silent are the members that do not answer, and of which nobody has heard anything who
// was there to tell.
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

// names lists the members that are meant.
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
