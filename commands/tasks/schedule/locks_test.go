package schedule

import (
	"fmt"
	"strings"
	"testing"

	"hb/core/text/cron"
)

func TestOverlapOfLinesWithLocks(t *testing.T) {
	for want, lines := range map[string][]string{
		"skip": {
			"flock -n /l job", "/usr/bin/flock -xn /l job >>/log 2>&1 # a; b", "flock -E 0 --nonblock /l -c 'a; b | c'",
			"flock -w0 /l job", "flock --timeout=0 /l job $(date | cut -c1)", "cd /srv && A=b nice -n 19 flock -n /l job || true",
			"( flock -n 9 || exit 1; a; b ) 9>/l", "sh -c 'flock -n /l job'", "run-one job", "setlock -n /l job",
			`bash -lc "cd /srv && flock -n /l job"`, "sudo -u www flock -n /l job", "su - www -c 'flock -n /l job'", "chpst -L /l job",
			"systemd-cat -t job timeout -s KILL 1h flock -n /l job", ". /etc/profile; flock -n /l job", "$LOCK /l job", "${LOCK} /l job",
			"exec 9>/l; flock -n 9 || exit; a; b", "flock -n /l job 2>&1 | ts | /usr/bin/logger -t job || true",
			"(flock -n 9 && a && b | c) 9>/l", "exec 9>/l; flock -n 9 && a", "setlock -x -n /l job", "if [ -x job ]; then flock -n /l job; fi",
			"cd /srv/$(date +%F) && flock -n -E 0 /l job",
		},
		"allow": {
			"flock /l job -n", "flock -w 5 /l job", "flock -sn /l job", "flock -n /l a; b", "a && flock -n /l b", "flock -n /l a || mail root",
			"flock -n /l a | b", "flock -n /l.$$ job", "ssh db flock -n /l job", "( flock -n 9; a ) 9>/l", "(flock -n /l a || exit; b)",
			"flock -n -w 0", "lockfile /l && job", "( ) flock -",
			"flock -n /l a | logger; b", "flock -n /l a |", "exec 9>/l; flock -n 9; a", "exec 9>/l; flock -n 9 ||", "su www -c 'flock -n /l a; b'",
			"sh script -c 'flock -n /l a'", "chpst -u www -l /l job", "mkdir /run/job.lock && job", "pgrep -f job >/dev/null || job",
			"(flock -n 9 && a; b) 9>/l", "(flock -n /l a && b)", "setlock -n -N /l job", "setlock /l job -n", "cd /srv/$(date +%F) && flock -n .l /job",
			"if [ -x a ]; then flock -n /l a; else b; fi", "if a; then flock -n /l b; fi", "if [ -x a ]; then flock -n /l a; fi; b",
			"(flock -n -E 0 9 || exit; a) 9>/l", "setlock -n -x",
		},
	} {
		for _, line := range lines {
			conv := &conversion{}
			if got, _ := conv.convertLock(&cron.Entry{Command: line, Env: []string{"LOCK=/usr/bin/flock -n"}}); got != want {
				t.Errorf("%s: overlap = %q, want %q", line, got, want)
			}
			if len(conv.notes) == 0 || !strings.Contains(conv.notes[0].text, "one machine only") {
				t.Errorf("%s: the notes are %v, want a warning of the local lock", line, conv.notes)
			}
		}
	}
	for _, line := range []string{"count-flock sheep # flock -n", "mkdir -p /run/lock/a && job", "mkdir /srv/blocks", "kill $(pidof a) || true", "chpst -u www job"} {
		conv := &conversion{}
		if got, _ := conv.convertLock(&cron.Entry{Command: line}); got != "allow" || len(conv.notes) > 0 {
			t.Errorf("%s: got %q and %v, want allow and no note", line, got, conv.notes)
		}
	}
}

func TestWhatStandsInForALock(t *testing.T) {
	for exitsZero, lines := range map[bool][]string{
		true: {
			"flock -n -E 0 /l job", "flock -nE0 /l job", "flock -E0 -w 0 /l job", "flock -xnE '0' /l job", "flock --nb --conflict-exit-code=0 /l job",
			"flock --conflict 0 --nonb /l job", "flock -n /l job || true", "flock -n /l job || :", "flock -n /l job || exit 0",
			"flock -n /l job 2>&1 | logger", "sh -c 'flock -n /l job' || true", "cd /srv && sh -c 'flock -n -E 0 /l job'",
			"(flock -n 9 || exit 0; job) 9>/l", "exec 9>/l; flock -n 9 || exit 0; job", "setlock -nx /l job", "with-lock-ex -q /l job",
			"if [ -x job ]; then flock -n -E 0 /l job; fi", "set -o pipefail; flock -n /l job | logger || true",
		},
		false: {
			"flock -n /l job", "flock -n -E 75 /l job", "flock -n -E 0 -E 1 /l job", "flock -n /l job -E 0", "flock -n /l -c 'job || true'",
			"flock -n /l job;", "set -o pipefail; flock -n /l job | logger", "(flock -n 9 || exit; job) 9>/l", "(flock -n 9 || exit 1; job) 9>/l",
			"(flock -n 9 && job | logger) 9>/l", "setlock -nxX /l job", "with-lock-ex -f /l job", "run-one job",
		},
	} {
		for _, line := range lines {
			for _, conv := range []*conversion{{}, {on: "@leader"}, {on: "web1"}, {all: true}} {
				pinned := conv.all || conv.on == "web1"
				want := "skip"
				advice := "overdue-after or time-limit"
				if pinned && exitsZero {
					want = "allow"
					advice = "time-limit"
				}
				overlap, key := conv.convertLock(&cron.Entry{Command: line})
				if overlap != want || (key == "") != pinned {
					t.Errorf("%s, on %q, all %t: got %q and the key %q, want %q and a key: %t", line, conv.on, conv.all, overlap, key, want, !pinned)
				}
				if notes := fmt.Sprint(conv.notes); !strings.Contains(notes, advice) || !strings.Contains(notes, "is cut off") {
					t.Errorf("%s: the notes are %s, want them to advise %s and to say what a cut does", line, notes, advice)
				}
			}
		}
	}
}

func TestLinesShareAKeyIfTheyLockTheSameFile(t *testing.T) {
	// Each line begins with its user. Those of one row lock the same file.
	rows := [][]string{
		{
			"root flock -n /run/l a", "www flock -w0 '/run//l' b", "root cd /run && flock -n l c", "root cd /; cd run; flock -n ./l d",
			`root flock -n "$DIR"/l e`, "root sh -c 'flock -n ${DIR}/l f'", "root (flock -n 9 || exit; g) 9>/run/l 19>/other",
			"root exec 200>> /run/l; flock -n 200 && h", "root setlock -n /run/l i", "root su www -c 'flock -n /run/l j'",
			"root cd /srv/$(date +%F) && flock -n /run/l k", "root lckdo /run/l m", "root chpst -L /run/l n", "root with-lock-ex -f /run/l o",
		},
		{"root flock -n /srv/l a", "root cd /srv && flock -n l a"},
		{"root flock -n l a", "root flock -n ~/l b", "root flock -n $HOME/l c", "root cd /srv; cd; flock -n l d", "www flock -n " + homeOfRoot() + "/l e"},
		{"root flock -n /run/lock/l a", "root flock -n /var/lock/l b", "root flock -n /var/run/lock/l c"},
		{"www flock -n l a"},
		{"root su www -c 'flock -n ~/l a'"},
		{"root . /etc/a; flock -n $LOCK a"},
		{"root . /etc/b; flock -n $LOCK b"},
		{"root run-one a", "root run-one a "},
		{"root run-one b"},
		{"www run-one b"},
	}
	rowOf := map[string]int{}
	for i, row := range rows {
		for _, line := range row {
			user, command, _ := strings.Cut(line, " ")
			conv := &conversion{system: true, prefix: "shop"}
			_, key := conv.convertLock(&cron.Entry{User: user, Command: command, Env: []string{"DIR=/run"}})
			if _, known := rowOf[key]; !known && line == row[0] {
				rowOf[key] = i
			}
			if got, known := rowOf[key]; !known || got != i {
				t.Errorf("%s: got the key %q, want that of row %d among %v", line, key, i, rowOf)
			}
		}
	}
}

func TestCrontabsShareNoKey(t *testing.T) {
	seen := map[string]bool{}
	for _, conv := range []*conversion{{}, {user: "ann"}, {user: "bob"}, {user: "bob", group: "shop"}, {system: true, prefix: "shop"}, {system: true, group: "db"}} {
		_, key := conv.convertLock(&cron.Entry{Command: "flock -n /run/l job"})
		if seen[key] {
			t.Errorf("user %q, group %q: got the key %q of another crontab, want a new one", conv.user, conv.prefix+conv.group, key)
		}
		seen[key] = true
	}
}
