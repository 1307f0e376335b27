package schedule

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"hb/core/text/cron"
)

func nameOfLine(line string) (name string, former []string) {
	conv := &conversion{names: newNamer()}
	return conv.namesFor(&cron.Entry{When: "0 3 * * *", Command: line})
}

// oldChecksum returns the entry of the key replaces for the name that hb 0.12 gave to a line.
func oldChecksum(line string) string { return "*-" + checksum("0 3 * * *", "", "", line, "", "") }

func showsProgram(former string) bool { return importedProgram(former) != "*" }

func TestAJobIsNeverNamedAfterAnAssignment(t *testing.T) {
	for line, want := range map[string]string{
		`PW=hunter2 pg_dump shop`:                         "pg_dump",
		`A='x hunter2' B="y hunter2" /usr/bin/pg_dump`:    "pg_dump",
		`A=x\ hunter2 pg_dump`:                            "pg_dump",
		`A=x/hunter2 pg_dump`:                             "pg_dump",
		`A=$(cat hunter2) pg_dump`:                        "pg_dump",
		`A="$(cat "x hunter2")" pg_dump`:                  "pg_dump",
		`A=$(echo $(id) hunter2) pg_dump`:                 "pg_dump",
		`A=${B:-x hunter2} pg_dump`:                       "pg_dump",
		"A=`cat hunter2` pg_dump":                         "pg_dump",
		`PW=hunter2; export PW; pg_dump`:                  "pg_dump",
		`cd /srv && PW=hunter2 pg_dump`:                   "pg_dump",
		`cd /srv; PW="x && hunter2" pg_dump`:              "cd",
		`(PW=hunter2 pg_dump)`:                            "pg_dump",
		`true;PW=hunter2 pg_dump`:                         "true",
		`PW=hunter2 nice -n 5 timeout 1h sudo -u x rsync`: "rsync",
		`PW=hunter2 flock -n /run/lock pg_dump`:           "flock",
		`A=1 env "PW=hunter2" pg_dump`:                    "pg_dump",
		`A=(x hunter2) pg_dump`:                           "job",
		`A=$'x\' hunter2' pg_dump`:                        "job",
		`env PW=hunter2 pg_dump`:                          "env",
		`export PW=hunter2; pg_dump`:                      "export",
		`nice env PW=hunter2 pg_dump`:                     "nice",
		`cd /srv; PW=hunter2 true && sync`:                "sync",
		`PW=hunter2`:                                      "job",
	} {
		name, former := nameOfLine(line)
		if importedProgram(name) != want || !slices.Contains(former, oldChecksum(line)) || slices.ContainsFunc(former, showsProgram) {
			t.Errorf("%s: got the name %s, which replaces %v; want one of %s, which replaces those with its checksum", line, name, former, want)
		}
	}
}

func TestAJobKeepsANameThatShowsNoAssignment(t *testing.T) {
	for line, want := range map[string]string{
		`env TZ=UTC pg_dump`:           "env",
		`export A=$HOME; pg_dump`:      "export",
		`nice env LANG=C pg_dump`:      "nice",
		`cd /srv && dd if=/dev/zero`:   "dd",
		`/opt/version=2/pg_dump shop`:  "pg_dump",
		`cd /srv; TZ=UTC true && sync`: "sync",
	} {
		if name, former := nameOfLine(line); name != want+oldChecksum(line)[1:] || len(former) > 0 {
			t.Errorf("%s: got the name %s, which replaces %v; want one of %s, which replaces nothing", line, name, former, want)
		}
	}
}

// publicText converts lines for a user's tasks, and returns the file of schedules and the notes.
func publicText(schedules []string, lines ...string) (string, []note) {
	conv := &conversion{user: "root", names: newNamer(), accounts: map[string]account{}}
	conv.other = conv.otherChoice("", "web1")
	conv.limitFormerNames(schedules, "")
	entries, _ := cron.ParseTable("SHELL=/bin/bash\n0 3 * * * "+strings.Join(lines, "\n0 3 * * * ")+"\n", false)
	for i := range entries {
		conv.add(&entries[i])
	}
	return conv.schedules.String(), conv.notes
}

func TestNothingPublicDependsOnAPassword(t *testing.T) {
	for _, line := range []string{
		`PW=hunter2 pg_dump`,
		`PW=hunter2 pg_dump  `,
		`PW=hunter2 psql%vacuum`,
		`env PW=hunter2 pg_dump`,
		`export PW=hunter2; pg_dump`,
		`nice env PW=hunter2 pg_dump`,
		`cd /srv; PW=hunter2 true && sync`,
		`PW=hunter2 run-one pg_dump`,
		`PGPASSWORD=hunter2 MYSQL_PWD=hunter2 DB_PASS=hunter2 dump`,
		`DB=shop URL=postgres://app:hunter2@db/shop migrate`,
		`CONN="host=db password=hunter2" migrate`,
		`PW=hunter2 flock -n $UNSET/lock pg_dump`,
	} {
		got, _ := publicText(nil, line)
		if want, _ := publicText(nil, strings.ReplaceAll(line, "hunter2", "other")); got != want {
			t.Errorf("%s gives\n%s\nbut with another value it gives\n%s", line, got, want)
		}
	}
}

func TestLinesThatDifferOnlyInAPasswordGetTwoNames(t *testing.T) {
	conv := &conversion{names: newNamer()}
	first, _ := conv.namesFor(&cron.Entry{Command: "PW=one backup"})
	if second, _ := conv.namesFor(&cron.Entry{Command: "PW=two backup"}); second != first+"-2" {
		t.Errorf("got the names %s and %s, want the same name with a number", first, second)
	}
}

func TestLinesThatDifferInMoreThanAPasswordHaveNamesOfTheirOwn(t *testing.T) {
	for _, line := range []string{
		`DB=shop backup`,
		`KEYSPACE=shop backup`,
		`REPO=ssh://git@host/shop backup`,
		`REPO=sftp:me@host:/shop backup`,
		`URL=postgres://app:hunter2@db/shop backup`,
		`CONN="password=hunter2 dbname=shop" backup`,
		`PASSWORD_FILE=/etc/shop backup`,
		`DB_PASS=/etc/shop backup`,
		`URL='http://localhost:8080/shop?to=ops@example.com' backup`,
		`SSH_KEY=shop backup`,
		`BYPASS=shop backup`,
		`PWD=shop backup`,
		`OPTS='sort_key=shop' backup`,
		`PW=hunter2 psql%vacuum shop`,
	} {
		got, _ := publicText(nil, line)
		other, _ := publicText(nil, strings.ReplaceAll(line, "shop", "blog"))
		name, _, _ := strings.Cut(strings.TrimSpace(got), "]")
		if strings.Contains(other, name) {
			t.Errorf("%s gives %s] for another job, too", line, name)
		}
	}
}

func TestATaskReplacesAnExistingScheduleWithTheChecksumOfItsValue(t *testing.T) {
	const line = "PW=hunter2 pg_dump"
	sum := checksum("0 3 * * *", "", "root", line, "", "")
	if got, _ := publicText([]string{"root-A-hunter2-" + sum}, line); !strings.Contains(got, `"*-`+sum+`"`) {
		t.Errorf("got\n%s\nwant a schedule that replaces *-%s", got, sum)
	}
}

func TestASecretThatStaysInTheCommandIsNoted(t *testing.T) {
	for line, want := range map[string]bool{
		`PGPASSWORD=$'hunter2' pg_dump`:  true,
		`PGPASSWORD=$"hunter2" pg_dump`:  true,
		`PGPASSWORD=hunter2$x pg_dump`:   true,
		`PGPASSWORD=hunter2 pg_dump`:     false,
		`PGPASSWORD=$(cat file) pg_dump`: false,
		`PGPASSWORD="$PASSWORD" pg_dump`: false,
	} {
		_, notes := publicText(nil, line)
		if got := slices.ContainsFunc(notes, func(n note) bool { return strings.Contains(n.text, "value of PGPASSWORD") }); got != want {
			t.Errorf("%s: got the notes %v; want one about the password: %v", line, notes, want)
		}
	}
}

// shellOutput returns what the shell prints for a job.
func shellOutput(t *testing.T, e *cron.Entry) string {
	t.Helper()
	shell := exec.Command("/bin/sh", "-c", e.Command)
	shell.Env = append([]string{"PATH=/usr/bin:/bin", "HOME=/"}, e.Env...)
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v: %s", e.Command, err, out)
	}
	return string(out)
}

func TestMovedValuesLeaveTheCommandAndChangeNoOutput(t *testing.T) {
	for line, stays := range map[string]bool{
		`A=hunter2 printenv A`:                                    false,
		`A='x $y "hunter2' B="\"\$\x hunter2" printenv A B`:       false,
		`A=x\ hunter2#* printenv A`:                               false,
		`A=hunter2 printenv A | cat; echo "[$A]"`:                 false,
		`A=hunter2 echo "[$A]"`:                                   false,
		`env -i A=hunter2 'B=x hunter2' /usr/bin/printenv`:        false,
		`export A=hunter2; printenv A`:                            false,
		`cd / && >&2 A=hunter2 printenv A`:                        false,
		`if true; then A=hunter2 printenv A; fi`:                  false,
		`nice timeout 1h env A=hunter2 printenv A`:                false,
		`B=$(echo "x;y=z") A=hunter2 printenv A B`:                false,
		`CRON_VALUE_1=hunter2; A=hunter2 printenv A; echo x=y #z`: false,
		`A=hunter2$HOME printenv A`:                               true,
		`A=~/hunter2 printenv A`:                                  true,
		`echo 'x; A=hunter2'`:                                     true,
	} {
		before := &cron.Entry{Command: line}
		after := withValuesMoved(before)
		if strings.Contains(after.Command, "hunter2") != stays {
			t.Errorf("%s has become %s; the value should stay in it: %v", line, after.Command, stays)
		}
		if got, want := shellOutput(t, after), shellOutput(t, before); got != want {
			t.Errorf("%s prints %q, but %s prints %q", after.Command, got, line, want)
		}
	}
}

func FuzzAQuotedValueIsMovedWhole(f *testing.F) {
	f.Add(`x "y" $(z) && \`)
	f.Fuzz(func(t *testing.T, text string) {
		programOf(text)
		withValuesMoved(&cron.Entry{Command: text})
		if text == "" || strings.ContainsAny(text, "'\n") || strings.HasSuffix(text, "$") {
			return
		}
		e := withValuesMoved(&cron.Entry{Command: "A='" + text + "' prog"})
		if e.Command != `A="$CRON_VALUE_1" prog` || !slices.Equal(e.Env, []string{"CRON_VALUE_1=" + text}) {
			t.Errorf("got the command %q with %q, want the value %q in a variable", e.Command, e.Env, text)
		}
	})
}
