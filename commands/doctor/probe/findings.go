package probe

import (
	"fmt"
	"slices"
	"strconv"

	"hb/core/text/hostlist"
)

// mostFindings is the most lines that describe the problems of a mesh.
const mostFindings = 12

// problems describes what is wrong. Members with the same problem share a line.
func (m *matrix) problems() (lines []string) {
	silent := m.silent()
	others := m.names(func(i int) bool { return !m.members[i].Self })
	down := m.names(func(i int) bool { return silent[i] })
	late := m.names(func(i int) bool { return !silent[i] && !m.members[i].Answered })
	switch {
	case len(down) == len(others):
		return []string{"nobody answers this node: it is cut off, or all others are down"}
	case len(down) == 1:
		lines = append(lines, down[0]+" does not answer, and nobody hears it: it is down or cut off")
	case len(down) > 1:
		lines = append(lines, fmt.Sprintf("%d members do not answer, and nobody hears them: they are down or cut off: %s", len(down), hostlist.Few(down)))
	}
	if len(late) > 0 {
		lines = append(lines, fmt.Sprintf("%d of %d members did not tell in time whom they hear: %s", len(late), len(m.members), hostlist.Few(late)))
	}
	lost := func(from, to int) bool { return !silent[from] && !silent[to] && no(m.pairs[from][to].Arrives) }
	lines = append(lines, m.groups("what %s sends does not arrive at %s; the other direction works", func(i, j int) bool {
		return lost(i, j) && yes(m.pairs[j][i].Arrives)
	})...)
	lines = append(lines, m.groups("%s and %s do not hear each other", func(i, j int) bool { return lost(i, j) && lost(j, i) })...)
	lines = append(lines, m.groups("%s got no answer from %s, although packets arrive both ways: many are lost", func(i, j int) bool {
		return m.members[i].Answered && m.pairs[i][j].RTT == nil && yes(m.pairs[i][j].Arrives) && yes(m.pairs[j][i].Arrives)
	})...)
	lines = append(lines, m.directed("some of what %s sends to %s is lost", func(i, j int) bool { return m.pairs[i][j].Packets.Lossy() })...)
	lines = append(lines, m.groups("packets between %s and %s are lost, in one direction or both", func(i, j int) bool {
		return m.pairs[i][j].Packets == nil && m.pairs[i][j].Pings.Lossy()
	})...)
	lines = append(lines, m.directed("large packets from %s to %s are lost; "+needsMTU, func(i, j int) bool { return m.pairs[i][j].Packets.DropsLarge() })...)
	if more := len(lines) - mostFindings; more > 0 {
		lines = append(lines[:mostFindings], strconv.Itoa(more)+" more lines like these are left out; hb probe --mesh -o jsonl lists every pair")
	}
	return lines
}

// groups formats a line for each group of members that has a problem with the same peers.
func (m *matrix) groups(format string, meant func(i, j int) bool) []string {
	return m.grouped(format, true, meant)
}

// directed is groups for a statement that says nothing of the other direction.
func (m *matrix) directed(format string, meant func(i, j int) bool) []string {
	return m.grouped(format, false, meant)
}

func (m *matrix) grouped(format string, mutual bool, meant func(i, j int) bool) (lines []string) {
	with := make([][]int, len(m.members))
	for i := range m.members {
		for j := range m.members {
			if i != j && meant(i, j) {
				with[i] = append(with[i], j)
			}
		}
	}
	said := map[[2]int]bool{}
	for i, others := range with {
		if len(others) == 0 || !slices.ContainsFunc(others, func(j int) bool { return !said[[2]int{i, j}] }) {
			continue
		}
		same := func(k int) bool { return slices.Equal(with[k], others) }
		lines = append(lines, fmt.Sprintf(format, hostlist.Few(m.names(same)), hostlist.Few(m.names(func(j int) bool { return slices.Contains(others, j) }))))
		for k := range m.members {
			for _, j := range others {
				if same(k) {
					said[[2]int{k, j}], said[[2]int{j, k}] = true, mutual || said[[2]int{j, k}]
				}
			}
		}
	}
	return lines
}
