package api

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hb/core"
)

// ConditionForms lists the conditions of GET /v1/wait, except healthy and workers=N.
const ConditionForms = "ready, leader, quorum, members=N, voters=N, applied=INDEX or gone=NODE"

// Condition is a state of the cluster that a client can wait for.
type Condition struct {
	Kind string // ready, leader, quorum, healthy, members, workers, voters, applied or gone
	N    uint64 // for members, workers, voters and applied
	Node string // a name or an ID, for gone
}

// ParseCondition parses healthy or one of ConditionForms. Its error has core.CodeUsage.
func ParseCondition(s string) (Condition, error) {
	kind, value, hasValue := strings.Cut(s, "=")
	c, ok := Condition{Kind: kind}, false
	switch kind {
	case "ready", "leader", "quorum", "healthy":
		ok = !hasValue
	case "members", "workers", "voters", "applied":
		n, err := strconv.ParseUint(value, 10, 64)
		c.N, ok = n, err == nil
	case "gone":
		c.Node, ok = value, value != ""
	}
	if !ok {
		return Condition{Kind: kind}, core.Faultf(core.CodeUsage, "%.80q is not a condition", s).
			WithHint("conditions are healthy, %s", strings.Replace(ConditionForms, "voters=N", "workers=N, voters=N", 1))
	}
	return c, nil
}

// KeyLimit says that at most N tasks with Key run at once.
type KeyLimit struct {
	Key string
	N   uint64
}

// ParseAtMost parses Spec.AtMost, and sorts it by key. A key may appear only once.
func ParseAtMost(words []string) ([]KeyLimit, error) {
	var limits []KeyLimit
	for _, word := range words {
		at := strings.LastIndexByte(word, '=')
		n, err := strconv.ParseUint(word[at+1:], 10, 31)
		if at < 1 || err != nil || n == 0 {
			return nil, fmt.Errorf("%q: expected KEY=NUMBER, like db=5", word)
		}
		limits = append(limits, KeyLimit{word[:at], n})
	}
	slices.SortFunc(limits, func(a, b KeyLimit) int { return strings.Compare(a.Key, b.Key) })
	for i, limit := range limits {
		if i > 0 && limits[i-1].Key == limit.Key {
			return nil, fmt.Errorf("%s: the key has two limits", limit.Key)
		}
	}
	return limits, nil
}
