package cluster_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestARunningListIsWalkedWithTheKeyboard(t *testing.T) {
	b := startBrowser(t)
	c := startDevCluster(t, 1)
	var lines strings.Builder
	for n := 1; n <= 300; n++ {
		fmt.Fprintln(&lines, "line", n)
	}
	list := c.must(lines.String(), slices.Concat([]string{"submit", "--each", "-", "--parallel", "2"}, c.gated("{}"))...)
	ended := 0
	endUpTo := func(last int) {
		t.Helper()
		for ended < last {
			ended++
			c.openGate(fmt.Sprint("line ", ended))
		}
		b.sees("#detail", fmt.Sprintf(`/\b%d of 300 ended/`, ended))
	}
	b.open(openPage(t, c.socket))
	b.sees("#lists", `/0 of 300/`)
	b.visit("task="+list, `/line 100/`)
	b.eval(`document.querySelector("#detail input").focus()`)
	b.press("Tab", 9) // to the table as a whole, which scrolls

	// A line that ends leaves the first 100. That happens behind the focus, and at last under it.
	for n := 1; n <= 40; n++ {
		b.press("Tab", 9)
		switch n {
		case 10:
			endUpTo(4)
		case 25:
			endUpTo(25)
		}
		if got := b.eval(`document.activeElement.textContent`); got != strconv.Itoa(n) {
			t.Fatalf("after %d presses of Tab the focus is on %.40q, want line %d", n, got, n)
		}
	}

	const place = `Math.round(document.activeElement.getBoundingClientRect().top)`
	b.hold(`#detail a[href$=".70"]`, `#detail tr:has(a[href$=".71"]) .command`)
	before := b.eval(place).(float64)
	endUpTo(30)
	b.stillHolds("after further lines have ended")
	if got := b.eval(place).(float64); got < before-2 || got > before+2 {
		t.Errorf("the line with the focus has moved from %v to %v on the screen", before, got)
	}

	b.eval(`document.querySelector("#detail input").focus()`)
	b.call("Input.insertText", map[string]any{"text": "line 3"}, nil)
	const filtered = `document.querySelectorAll("#detail tbody tr").length === 12`
	b.until(filtered)
	endUpTo(31)
	b.until(filtered + ` && document.activeElement.value === "line 3"`)

	// In a list that is shown whole, a line that ends would move to the bottom.
	b.hold(`#detail a[href$=".32"]`, `#detail pre.command`)
	endUpTo(32)
	b.press("Tab", 9)
	b.press("Enter", 13)
	b.sees("#detail", `/part of.*line 33.*runs for/s`)

	ranFor := b.eval(`document.querySelector("#detail").innerText.match(/runs for\s+.*/)[0]`)
	b.until(fmt.Sprintf(`document.querySelector("#detail").innerText.match(/runs for\s+.*/)[0] !== %q`, ranFor))
	b.complaints()
}
