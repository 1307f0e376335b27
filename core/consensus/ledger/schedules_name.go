package ledger

import "strings"

// IsScheduleName reports whether a client may give a name to a schedule or a group. Such a name has
// letters, digits and, except at its start, dots, dashes and underscores. Apply checks only the length.
func IsScheduleName(name string) bool {
	for i, c := range name {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && (i == 0 || !strings.ContainsRune("._-", c)) {
			return false
		}
	}
	return name != "" && len(name) <= maxScheduleName
}
