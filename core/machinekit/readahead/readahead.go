// Package readahead decides how much a receiver requests at once, to keep the sender busy. The sender limits
// the bytes in flight itself, with netutil/window.
package readahead

import "time"

// maxGrowth limits a request to this multiple of the last answer's size, because that answer may have been
// fast by chance.
const maxGrowth = 4

// Size returns how many bytes to request so that the answer takes about the time goal. The arguments got and
// took are the size and duration of the last answer. A goal of several round trips keeps the overhead low.
func Size(got int, took, goal time.Duration) int {
	factor := min(float64(goal)/float64(max(took, 1)), maxGrowth)
	return int(min(float64(got)*factor, 1<<30))
}
