package check

import (
	"fmt"
	"math"
	"strings"

	"hb/core/api"
	"hb/core/text/hostlist"
)

const (
	// roundTripMost is the longest round trip that hb is made for, in milliseconds.
	roundTripMost = 600
	// RoundTripWarn is the round trip above which hb check warns, in milliseconds.
	RoundTripWarn = 450
	// linksNamed is how many broken links the one line of hb check describes.
	linksNamed = 3
)

// networkFigures returns the figures about links, and about members that cannot work.
func networkFigures(s *api.Status, members []api.Member) []figure {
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
	for _, m := range members {
		if m.Agreed != nil && *m.Agreed == "down" && (m.Status == "alive" || m.Status == "suspect") {
			impaired = append(impaired, m.Name+" lives, but is agreed down and gets no tasks")
		}
	}
	of := func(name string, value float64, what, help string) figure {
		return figure{Name: name, Value: value, what: what, help: help}
	}
	rtt := of("rtt", math.Floor(s.RoundTrip*1000), "round trip "+RoundTripText(s), "Round trip to the leader, or to a majority of the voters.")
	rtt.unit, rtt.base, rtt.factor = "ms", "rtt_seconds", 0.001
	return []figure{
		of("links", float64(len(s.Links)), strings.Join(links, "; "), "Broken links between living members, bypassed or not."),
		of("impaired", float64(len(impaired)), hostlist.Some(impaired), "Members that live, but are agreed down, do not start their tasks or do not keep up with the log."),
		rtt,
	}
}

// RoundTripText describes the node's round-trip time, and the limit for it.
func RoundTripText(s *api.Status) string {
	return fmt.Sprintf("%.0f ms to the leader or a majority; hb is made for up to %d ms", s.RoundTrip*1000, roundTripMost)
}
