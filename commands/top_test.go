package commands

import (
	"strings"
	"testing"
)

func TestTopBeginsWithWhoIsNotWellAndFinds(t *testing.T) {
	p := startOnTerminal(t, crowdSocket(t), "xterm", 100, 24, "top", "--every", "1m")
	first := p.until(enterScreen, "web0191", "s sort: status")
	if at := strings.Index(first, "web0191"); at < 0 || strings.Contains(first[:at], "web0001  ") {
		t.Errorf("it begins with others: %q", first)
	}
	p.control.WriteString("/quq")
	p.until("/quq_")
	p.control.WriteString("\x7f\x7f\x7fweb01 zone=b\r")
	p.until("of 33", "web0101", "/web01 zone=b ")
	p.control.WriteString("/\x1b")
	p.until("of 200")
	p.control.WriteString("q")
	p.ended(0)
}
