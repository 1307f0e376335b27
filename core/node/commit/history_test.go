package commit_test

import (
	"hb/core/node/commit"
	"hb/core/node/part/parttest"
	"hb/core/wire"
	"slices"
	"strings"
	"testing"
)

func TestAReadIsServedOnlyFromTheLeadersHistory(t *testing.T) {
	for name, change := range map[string]func(*wire.ReadIndexed){
		"the same":                  func(*wire.ReadIndexed) {},
		"an older leader":           func(m *wire.ReadIndexed) { m.Sum, m.Digest, m.AppliedTerm = 0, nil, 0 },
		"other: shorter":            func(m *wire.ReadIndexed) { m.Index, m.Sum, m.Digest = m.Applied-1, 0, nil },
		"other: digest":             func(m *wire.ReadIndexed) { m.Index += 9; m.Digest.Sum++ },
		"other: term":               func(m *wire.ReadIndexed) { m.Index, m.Digest = m.Index+5000, nil; m.AppliedTerm++ },
		"other: after the question": func(m *wire.ReadIndexed) { m.Sum++ },
	} {
		c, served := follower(), false
		c.Apply(set("a"))
		c.Commit.Read(func(r commit.ReadIndex) { served = r.OK })
		q := parttest.Sent[*wire.Envelope_ReadIndex](c)[0].GetReadIndex()
		c.Apply(set("b"))
		m := &wire.ReadIndexed{
			Id: q.Id, Index: q.Applied + 1, Term: c.Term, Leader: 2, Sum: c.Commit.DigestAt(q.Applied + 1).Sum,
			Digest: c.Commit.DigestAt(q.Applied), Applied: q.Applied, AppliedTerm: c.Term,
		}
		change(m)
		c.Commit.HandleReadIndexed(m)
		if other := strings.HasPrefix(name, "other"); served == other || slices.Contains(c.Lines, "diverged") != other {
			t.Errorf("%s: served %t, and logged %q", name, served, c.Lines)
		}
	}
}
