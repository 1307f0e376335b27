package locks

import (
	"strings"
	"testing"
)

func TestTheListOfLocksFitsTheTerminal(t *testing.T) {
	const name = "postgresql-primary-of-the-shop"
	table := newLockTable()
	table.Rows = [][]string{{name, "db1", "14680064", "2026-03-02 04:05:06", "2", "192.0.2.10/24", "root", "db2,db3", "4711", "postgres -D /var/lib/postgresql/data"}}
	for _, width := range []int{50, 60, 80} {
		var out strings.Builder
		if err := table.Write(&out, width, false); err != nil {
			t.Fatal(err)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if len(line) > width {
				t.Errorf("got a line of %d characters on a terminal of %d: %q", len(line), width, line)
			}
		}
		if !strings.Contains(out.String(), name+"  db1") {
			t.Errorf("width %d: got %q, want the lock's whole name and its holder", width, out.String())
		}
	}
}

func TestALongCommandStaysReadableInTheListOfLocks(t *testing.T) {
	table := newLockTable()
	table.Rows = [][]string{{"nightly", "db1", "14680064", "5m ago", "0", "", "root", "", "4711", "/usr/local/bin/backup --to /srv/backups/nightly"}}
	var out strings.Builder
	if err := table.Write(&out, 80, false); err != nil {
		t.Fatal(err)
	}
	if want := "4711  /usr/local/bin/backup"; !strings.Contains(out.String(), want) {
		t.Errorf("got %q, want it to contain %q", out.String(), want)
	}
}
