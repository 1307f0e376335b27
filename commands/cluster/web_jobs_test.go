package cluster_test

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// row returns an expression for the row of a list whose text matches a pattern.
func row(list, pattern string) string {
	return fmt.Sprintf(`[...document.querySelectorAll("%s li")].find((li) => %s.test(li.textContent))`, list, pattern)
}

func TestAJobsStateComesFromItsProblems(t *testing.T) {
	b := startBrowser(t)
	c := startDevCluster(t, 3)
	c.must("", "schedule", "add", "backup", "@yearly", "--", "sh", "-c", "echo no tape; exit 3")
	failed := c.ended("", "schedule", "run", "backup")
	c.must("", slices.Concat([]string{"schedule", "add", "backup", "@yearly", "--replace"}, c.gated("tape"))...)
	cancelled := c.must("", "schedule", "run", "backup")
	c.must("", "task", "cancel", cancelled)
	c.must("", "schedule", "add", "rotate", "@yearly", "--all", "--", "sh", "-c", `[ "$HB_NODE" != web3 ]`)
	c.ended("", "schedule", "run", "rotate")

	b.open(openPage(t, c.socket))
	b.until(row("#schedules", `/backup.*no tape/`) + `.querySelector("a.status.bad").hash === "#task=` + failed + `"`)
	b.until(row("#tasks", `/^failed.*backup/`) + `.querySelector("a").hash === "#task=` + failed + `"`)
	b.visit("schedule=backup", `/failed.*problem\s+the command has failed in task `+failed+`/s`)
	b.visit("schedule=rotate", `/problem\s+the command has failed on web3/`)
	b.fits("failing-schedule")
	b.visit("member="+c.member("web2").ID, `/succeeded\s+rotate/`)
	b.visit("member="+c.member("web3").ID, `/failed\s+rotate/`)
	b.fits("member-tasks")
	b.press("Escape", 27)

	// The banner keeps the focus while the text of that very problem changes.
	b.until(row("#wrong", `/schedule rotate/`))
	b.eval(row("#wrong", `/schedule rotate/`) + `.id = "rotate"`)
	b.hold("#rotate a", "#rotate .what")
	c.openGate("tape")
	c.ended("", "schedule", "run", "backup")
	again := c.ended("", "schedule", "run", "rotate")
	b.sees("#wrong", `/^(?!.*backup).*`+again+`/s`)
	b.stillHolds("after another failure")

	for _, list := range []string{"#schedules", "#tasks"} {
		b.until(`!` + row(list, `/^succeeded.*backup/`) + `.querySelector(".status.bad")`)
	}
	b.complaints()
}

func TestWhatStillRunsIsNotShownAsEnded(t *testing.T) {
	b := startBrowser(t)
	c := startDevCluster(t, 1)
	c.must("1\n2\n", "submit", "--name", "mix", "--parallel", "1", "--each", "-", "--", "sh", "-c", `[ "$0" = 2 ] && exec sleep 600`, "{}")
	c.must("", "schedule", "add", "slow", "@every 10s", "--", "sleep", "600")

	b.open(openPage(t, c.socket))
	b.until(row("#tasks", `/^skipped.*slow.*running on web1.*for \d/`))
	b.visit("member="+c.member("web1").ID, `/running\s+mix.*exit 1 here · in all: 1 of 2 ended, 1 failed\s+for \d/s`)
	b.complaints()
}

func TestTasksAreToldApartAndTheirCommandsCanBeCopied(t *testing.T) {
	b := startBrowser(t)
	c := startDevCluster(t, 1)
	c.ended("1\n2\n3\n4\n5\n", "submit", "--each", "-", "--", "sh", "-c", `[ "$0" -gt 2 ]`, "{}")
	c.ended("", "submit", "--", "sh", "-c", "exit 0")
	script := []string{"--", "sh", "-c", "echo 'one  two'\necho three"}
	task := c.ended("", slices.Concat([]string{"submit"}, script)...)
	c.must("", slices.Concat([]string{"schedule", "add", "report", "@yearly"}, script)...)

	b.open(openPage(t, c.socket))
	b.until(`document.querySelectorAll("#tasks li").length === 3`)
	b.sees("#tasks", `/5 of 5 ended, 2 failed/`)
	copied := []string{b.text("#tasks .command")}
	for _, hash := range []string{"task=" + task, "schedule=report"} {
		b.visit(hash, `/hb (logs|schedule) .*`+strings.Split(hash, "=")[1]+`/`)
		copied = append(copied, b.text("#detail pre.command"))
	}
	for _, command := range copied {
		out, err := exec.Command("sh", "-c", command).Output()
		if want := "one  two\nthree\n"; string(out) != want {
			t.Errorf("the page shows %s, which prints %q (%v), want %q", command, out, err, want)
		}
	}
	b.complaints()
}
