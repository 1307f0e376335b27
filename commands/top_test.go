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
	p.press("/quq")
	p.until("/quq_")
	p.press("\x7f\x7f\x7fweb01 zone=b\r")
	p.until("of 33", "web0101", "/web01 zone=b ")
	p.press("/\x1b")
	p.until("of 200")
	p.press("q")
	p.ended(0)
}

// press types keys on the terminal.
func (p *pty) press(keys string) {
	p.t.Helper()
	if _, err := p.control.WriteString(keys); err != nil {
		p.t.Fatal(err)
	}
}
