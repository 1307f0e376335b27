package history

import (
	"cmp"
	"slices"
)

// A span is a range of log indexes that excludes its first number and includes its second.
type span [2]uint64

// spans are sorted, and do not touch. They are replaced, never changed.
type spans []span

func (ss spans) contains(s span) bool {
	return s[0] >= s[1] || slices.ContainsFunc(ss, func(have span) bool { return have[0] <= s[0] && s[1] <= have[1] })
}

func (ss spans) has(index uint64) bool { return index > 0 && ss.contains(span{index - 1, index}) }

func (ss spans) with(s span) (all spans) {
	if s[0] >= s[1] {
		return ss
	}
	for _, have := range ss {
		if have[1] < s[0] || s[1] < have[0] {
			all = append(all, have)
		} else {
			s = span{min(s[0], have[0]), max(s[1], have[1])}
		}
	}
	all = append(all, s)
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a[0], b[0]) })
	return all
}

// gap returns the first span up to an index that is not among them.
func (ss spans) gap(upTo uint64) span {
	gap := span{0, upTo}
	if len(ss) > 0 && ss[0][0] == 0 {
		gap[0], ss = ss[0][1], ss[1:]
	}
	if len(ss) > 0 {
		gap[1] = min(upTo, ss[0][0])
	}
	return gap
}

// plus returns the indexes that are in either.
func (ss spans) plus(others spans) spans {
	for _, s := range others {
		ss = ss.with(s)
	}
	return ss
}

// minus returns the indexes that are not in others.
func (ss spans) minus(others spans) spans {
	for _, cut := range others {
		var rest spans
		for _, s := range ss {
			rest = rest.with(span{s[0], min(s[1], cut[0])}).with(span{max(s[0], cut[1]), s[1]})
		}
		ss = rest
	}
	return ss
}

// within returns the indexes that are in s, too.
func (ss spans) within(s span) spans { return ss.minus(spans{{0, s[0]}, {s[1], 1<<64 - 1}}) }
