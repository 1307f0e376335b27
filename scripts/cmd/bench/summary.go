package main

import (
	"slices"
	"time"
)

// A summary holds the median and the worst of several measurements.
type summary struct{ median, worst float64 }

// summarizeCosts returns the summary of measurements of which the highest is the worst.
// There must be at least one.
func summarizeCosts(values []float64) summary {
	sorted := slices.Sorted(slices.Values(values))
	return summary{median: sorted[len(sorted)/2], worst: sorted[len(sorted)-1]}
}

// summarizeRates is like summarizeCosts, but the lowest measurement is the worst.
func summarizeRates(values []float64) summary {
	return summary{median: summarizeCosts(values).median, worst: slices.Min(values)}
}

// summarizeTimes returns the summary of durations, in seconds.
func summarizeTimes(times []time.Duration) summary {
	return summary{median: quantile(times, 0.5).Seconds(), worst: quantile(times, 1).Seconds()}
}

// format writes both figures of s with the given function.
func (s summary) format(write func(float64) string) string {
	return write(s.median) + ", worst " + write(s.worst)
}

// within returns a row that compares measured with the upper limit goal. A zero goal means no limit.
func within(name string, measured, goal time.Duration) row {
	if goal == 0 {
		return row{name, short(measured), "", true}
	}
	return row{name, short(measured), "≤ " + short(goal), measured <= goal}
}
