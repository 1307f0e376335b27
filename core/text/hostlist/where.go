package hostlist

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
)

// A Condition selects machines by a tag. A machine without the tag has the empty value.
type Condition struct {
	Tag, Value string
	Differs    bool // it is TAG!=VALUE
	Quoted     bool // the value was written in quotes
}

// String returns TAG=VALUE or TAG!=VALUE.
func (c Condition) String() string {
	if c.Differs {
		return c.Tag + "!=" + c.Value
	}
	return c.Tag + "=" + c.Value
}

// Matches reports whether a machine with these tags meets the condition.
func (c Condition) Matches(tags map[string]string) bool { return (tags[c.Tag] == c.Value) != c.Differs }

var (
	// condition matches one condition, which may have spaces around its sign.
	condition = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^\s*([A-Za-z0-9._-]+)\s*(!?)=([^=].*|)$`)
	})
	// next matches the start of a further condition. Other commas and spaces belong to the value.
	next = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`[,\s]\s*[A-Za-z0-9._-]+\s*!?=`)
	})
)

// ParseConditions parses the values of --where, each of which may have several conditions. It refuses
// what cannot be a tag, because a task must not run on machines that its owner means to exclude.
func ParseConditions(texts []string) (all []Condition, err error) {
	for _, text := range texts {
		rest := strings.TrimSpace(text)
		for more := true; more; {
			first := rest
			at := next().FindStringIndex(rest)
			if more = at != nil; more {
				first = rest[:at[0]]
				rest = strings.TrimSpace(rest[at[0]+1:])
			}
			parts := condition().FindStringSubmatch(first)
			if parts == nil {
				return nil, fmt.Errorf("%q is not a condition on tags: expected TAG=VALUE or TAG!=VALUE", text)
			}
			value, quoted := unquote(strings.TrimSpace(parts[3]))
			all = append(all, Condition{Tag: parts[1], Value: value, Differs: parts[2] != "", Quoted: quoted})
		}
	}
	return all, nil
}

func unquote(value string) (inner string, quoted bool) {
	n := len(value)
	if n < 2 || value[0] != value[n-1] || !strings.ContainsAny(value[:1], `"'`) {
		return value, false
	}
	return value[1 : n-1], true
}
