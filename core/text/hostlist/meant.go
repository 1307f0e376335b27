package hostlist

import (
	"fmt"
	"slices"
	"strings"

	"hb/core/text/glob"
)

// longestHost is the length of the longest host name (RFC 1035).
const longestHost = 253

// UnknownHint returns the hint for a word that names none of the machines.
func UnknownHint(word string, machines []Machine) string {
	// clush and ansible take @NAME, and pdsh takes ^FILE.
	hasFileMark := strings.HasPrefix(word, "@") || strings.HasPrefix(word, "^")
	switch {
	case strings.HasPrefix(word, "#"):
		return "a # begins a comment, and the list needs a name outside of comments"
	case hasFileMark && word != "@leader", strings.Contains(word, "/"):
		return `hb members lists them; to take a list from a file, let the shell read it, as in --on "$(cat FILE)"`
	case len(word) > longestHost:
		return "hb members lists them"
	}
	var meant []string
	for _, m := range machines {
		if m.Name != word && m.resembles(word) {
			meant = append(meant, m.Name)
		}
	}
	if len(meant) == 0 {
		return "hb members lists them"
	}
	slices.Sort(meant)
	return fmt.Sprintf("did you mean %s? Machines go by the names that hb members shows", Some(slices.Compact(meant)))
}

// resembles reports whether a name or a pattern has the machine's address, or its name in another case or
// domain. That is not enough to select it: web1.test and web1.example.com may be two machines.
func (m Machine) resembles(word string) bool {
	if at, ok := ParseAddress(word); ok {
		return at.Addr().Unmap().WithZone("") == m.Addr.Addr().WithZone("") && (at.Port() == 0 || at.Port() == m.Addr.Port())
	}
	word, name := strings.ToLower(word), strings.ToLower(m.Name)
	host, _, _ := strings.Cut(word, ".")
	ownHost, _, _ := strings.Cut(name, ".")
	if _, isAddress := ParseAddress(name); isAddress || host == "*" {
		host, ownHost = word, name
	}
	matches, _ := glob.Match(host, ownHost) // a malformed pattern matches nothing
	return matches
}
