package cluster_test

import (
	"strings"
	"testing"

	"hb/commands/apptest"
)

func TestTopBeginsWithWhoIsNotWellAndFinds(t *testing.T) {
	p := apptest.StartOnTerminal(t, apptest.FakeSocket(t, "crowd-200"), "xterm", 100, 24, "top", "--every", "1m")
	first := p.Until(apptest.EnterScreen, "web0191", "s sort: status")
	if at := strings.Index(first, "web0191"); at < 0 || strings.Contains(first[:at], "web0001  ") {
		t.Errorf("it begins with others: %q", first)
	}
	p.Press("/quq")
	p.Until("/quq_")
	p.Press("\x7f\x7f\x7fweb01 zone=b\r")
	p.Until("of 33", "web0101", "/web01 zone=b ")
	p.Press("/\x1b")
	p.Until("of 200")
	p.Press("q")
	p.Ended(0)
}
