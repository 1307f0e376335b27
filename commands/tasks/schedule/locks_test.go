package schedule

import (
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
		},
	} {
		for _, line := range lines {
			conv := &conversion{}
			if got := conv.overlapFor(&cron.Entry{Command: line, Env: []string{"LOCK=/usr/bin/flock -n"}}); got != want {
				t.Errorf("%s: overlap = %q, want %q", line, got, want)
			}
			if len(conv.notes) == 0 || !strings.Contains(conv.notes[0].text, "one machine only") {
				t.Errorf("%s: the notes are %v, want a warning of the local lock", line, conv.notes)
			}
		}
	}
	for _, line := range []string{"count-flock sheep # flock -n", "mkdir -p /run/lock/a && job", "mkdir /srv/blocks", "kill $(pidof a) || true", "chpst -u www job"} {
		conv := &conversion{}
		if got := conv.overlapFor(&cron.Entry{Command: line}); got != "allow" || len(conv.notes) > 0 {
			t.Errorf("%s: got %q and %v, want allow and no note", line, got, conv.notes)
		}
	}
}
