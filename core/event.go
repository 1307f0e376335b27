package core

import "strings"

// IsFrequentEvent reports whether a busy cluster has events of a kind all the time. A node keeps
// them only in memory.
func IsFrequentEvent(kind string) bool {
	return strings.HasPrefix(kind, "task-") || strings.HasPrefix(kind, "value-") || kind == "schedule-fired" || kind == "schedule-skipped"
}
