// Package readahead decides how much a receiver asks for at once. That only keeps its sender
// supplied: how much is on the link is decided there, by netutil/window.
package readahead

import "time"

// maxGrowth bounds a request by the last answer, which may have been fast by chance.
const maxGrowth = 4

// Size returns how many bytes to ask for, so that the answer takes about the time goal, if the last
// answer had got bytes and took that long. With a goal of several round trips, asking costs little.
func Size(got int, took, goal time.Duration) int {
	factor := min(float64(goal)/float64(max(took, 1)), maxGrowth)
	return int(min(float64(got)*factor, 1<<30))
}
