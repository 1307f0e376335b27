package admission_test

import (
	"bytes"
	"fmt"
	"hb/core"
	"hb/core/wire"
	"testing"
)

func TestOnlyAChainFromAKnownMemberEndorses(t *testing.T) {
	const later = 1000 // than anything in the log
	type link struct {
		by, key, node byte // key signs
		index         uint64
	}
	for name, c := range map[string]struct {
		links  []link
		leader core.NodeID
		want   bool
	}{
		"by a member":                       {[]link{{1, 1, 7, later}}, 0, true},
		"by one that a member has endorsed": {[]link{{1, 1, 6, later}, {6, 6, 7, later}}, 0, true},
		"after one by a former member":      {[]link{{5, 5, 1, 1}, {1, 1, 7, later}}, 0, true},
		"while there is a leader":           {[]link{{1, 1, 7, later}}, 1, false},
		"by a stranger":                     {[]link{{6, 6, 7, later}}, 0, false},
		"by itself":                         {[]link{{7, 7, 7, later}, {7, 7, 7, later}}, 0, false},
		"with another key":                  {[]link{{1, 7, 7, later}}, 0, false},
		"for another node":                  {[]link{{1, 1, 6, later}}, 0, false},
		"for one that has left":             {[]link{{1, 1, 7, 1}}, 0, false},
		"by one that has left":              {[]link{{1, 1, 6, 1}, {6, 6, 7, later}}, 0, false},
	} {
		s := newScene(t)
		s.Leader = c.leader
		var chain []*wire.Endorsement
		for _, l := range c.links {
			signature := fmt.Appendf(keyOf(l.key), "%x 0 %x %x %x %x", s.Self.Cluster[:], l.by, l.node, l.index, keyOf(l.node))
			chain = append(chain, &wire.Endorsement{By: uint64(l.by), Node: uint64(l.node), SignKey: keyOf(l.node), Index: l.index, Signature: signature})
		}
		if got := s.part.AcceptEndorsed(7, chain); got != c.want || bytes.Equal(s.part.Endorsed(7), keyOf(7)) != c.want {
			t.Errorf("%s: accepted %t, with the key %x", name, got, s.part.Endorsed(7))
		}
	}
}
