package cluster_test

import (
	"slices"
	"strings"
	"testing"

	"hb/commands/apptest"
)

func TestATerminalShowsOfACrowdWhoVotesOrIsNotWell(t *testing.T) {
	socket := apptest.FakeSocket(t, "crowd-200")
	for _, c := range []struct {
		args        string
		last        string
		shown, left []string
	}{
		{"members", "hint: hb status", []string{"web0001", "web0002", "web0191", "web0194", "web0195", "web0196", "200 members, 6 of them with a problem", "the other 189"}, []string{"web0006", "web0190", "web0200"}},
		{"members --all", "hint: hb status", []string{"web0006", "web0200"}, []string{"not well"}},
		{"members web01*", "hint: hb status", []string{"web0100", "web0199"}, []string{"web0099", "web0200"}},
		{"probe", "web0192", []string{"197 of 199 answer", "web0191"}, []string{"web0002"}},
		{"submit --dry-run -- true", "it would run on web0007", []string{"web0001", "190 more: 123 able to run it, 65 4 of 4 slots taken, 2 down"}, []string{"web0003", "web0100"}},
		{"log", "…", []string{"up: web0001 web0002"}, []string{"web0100"}},
		{"log status", "182 more members, at most 9 entries behind", []string{"web0001", "web0005", "web0101", "988", "web0191"}, []string{"web0007", "web0200"}},
		{"status", "held back by web[0001-0100] (hb 0.0.9), 100 in all", []string{"197 alive of 200", "dead: web0191", "dead: web0192"}, []string{"web0008"}},
		{"probe --mesh --timeout 2m", "hb: 2 dead, so not tested: web[0191-0192]", []string{"128 of 200 members take part", "128 of 128 members hear each other"}, []string{"web0001 does"}},
	} {
		// Not under the race detector, with which the mesh's 16,000 pairs take many seconds.
		p := apptest.StartProgram(t, apptest.Program(), socket, "xterm", 100, 60, strings.Fields(c.args)...)
		seen := p.Until(append(slices.Clone(c.shown), c.last)...)
		for _, word := range c.left {
			if strings.Contains(seen, word) {
				t.Errorf("hb %s shows %s: %q", c.args, word, seen)
			}
		}
	}
}

// On a small screen there is room for what is wrong, and nothing moves with the next look,
// which is the first to know rates.
func TestTopOfACrowdFitsASmallScreen(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "crowd-200"), "xterm", 80, 24, "top", "--every", "100ms")
	seen := p.Until("ended 0  per second -", "warning: dead: web0191", "\x1b[9;1H\x1b[2Kweb0191", "\x1b[10;1H\x1b[2Kweb0192", "ended 0  per second 0",
		"leader              web0002     term 4", "member-dead         20 members  web[0181-0200]: no answer", "1-9 of 200")
	if strings.Contains(seen, "▁") {
		t.Errorf("plots make the head longer: %q", seen)
	}
	p.Control.WriteString("G") // the columns stay where they were for those who are all well
	p.Until("web0200  alive          member  199")
	p.Control.WriteString("q")
	p.Ended(0)
}
