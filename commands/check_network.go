package commands

import (
	"fmt"
	"math"
	"strings"

	"hb/core/control"
)

const (
	// roundTripMost is the longest round trip that hb is made for, and roundTripWarn
	// the one above which hb check warns, in milliseconds.
	roundTripMost = 600
	roundTripWarn = 450
	// linksNamed is how many broken links the one line of hb check describes.
	linksNamed = 3
)

// networkReadings returns the figures about links, and about members that cannot work.
func networkReadings(s *control.Status) []reading {
	var links, impaired []string
	for _, l := range s.Links[:min(len(s.Links), linksNamed)] {
		links = append(links, l.Text)
	}
	if more := len(s.Links) - len(links); more > 0 {
		links = append(links, fmt.Sprintf("hb status names %d more", more))
	}
	for _, m := range s.Impaired {
		impaired = append(impaired, m.Name+" "+m.Reason)
	}
	return []reading{
		{Name: "links", Value: float64(len(s.Links)), what: strings.Join(links, "; "), help: "Broken links between living members, bypassed or not."},
		{Name: "impaired", Value: float64(len(impaired)), what: strings.Join(impaired, "; "), help: "Members that are up, but do not start their tasks or do not keep up with the log."},
		{
			Name: "rtt", Value: math.Floor(s.RoundTrip * 1000), what: "round trip " + roundTripText(s), unit: "ms", base: "rtt_seconds", factor: 0.001,
			help: "Round trip to the leader, or to a majority of the voters.",
		},
	}
}

func roundTripText(s *control.Status) string {
	return fmt.Sprintf("%.0f ms to the leader or a majority; hb is made for up to %d ms", s.RoundTrip*1000, roundTripMost)
}
