package cron

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestACrontabIsReadAsCronReadsIt(t *testing.T) {
	for _, c := range []struct {
		text   string
		system bool
		want   string
	}{
		{"5 4 * * sun echo a=b # no comment", false, `5 4 * * sun||echo a=b # no comment|""|[]`},
		{" 09,39\t*  * * *  www-data  run it", true, `09,39 * * * *|www-data|run it|""|[]`},
		{"A = ' x '\nB=$A\nA=\"y\"\nC=\n@daily a", false, `@daily||a|""|["B=$A" "A=y" "C="]`},
		{`@hourly date +\%d \! \\%one%\%two`, false, `@hourly||date +%d \! \\|"one\n%two\n"|[]`},
		{"-0 0 * * * root quiet", true, `0 0 * * *|root|quiet|""|[]`},
		{"0 0 12 * * ? a", false, "? is a sixth time field"},
		{"* * * * * */2\troot a", true, "*/2 is a sixth time field"},
		{"@reboot a", false, "a cluster does not boot"},
		{"0 0 * * * root", true, "it has no command"},
		{"0 0 * * * -n a", false, "hb knows no options of a job, such as -n"},
		{"0~30 0 * * * a", false, `the minute "0~30"`},
		{"CRON_TZ=Mars/Base\n@daily a", false, "no time zone"},
		{"A=\xff", false, "not text"},
		{"export A=b", false, "fields"},
	} {
		entries, _ := ParseTable(c.text, c.system)
		if len(entries) != 1 {
			t.Errorf("%q: %d entries", c.text, len(entries))
			continue
		}
		e := entries[0]
		got := fmt.Sprintf("%s|%s|%s|%q|%q", e.When, e.User, e.Command, e.Input, e.Env)
		if e.Err == nil && got != c.want || e.Err != nil && !strings.Contains(e.Err.Error(), c.want) {
			t.Errorf("%q:\ngot  %s, %v\nwant %s", c.text, got, e.Err, c.want)
		}
	}
}

func FuzzNoLineOfACrontabIsDropped(f *testing.F) {
	f.Add("# a\nA=b\n* * * * * root a%b\\%\n@reboot x\n# end", true)
	f.Fuzz(func(t *testing.T, text string, system bool) {
		entries, comments := ParseTable(text, system)
		got, want := len(entries)+len(comments), 0
		for _, e := range entries {
			got += len(e.Comments)
		}
		for line := range strings.SplitSeq(text, "\n") {
			if strings.TrimSpace(line) != "" && !strings.Contains(line, "=") {
				want++
			}
		}
		if got < want {
			t.Errorf("%d of %d lines are accounted for", got, want)
		}
	})
}

func TestCarriageReturnsReachNoJob(t *testing.T) {
	entries, _ := ParseTable("A=1\r\n@daily one\r\n@daily two\n# old\r@daily three\r", false)
	if len(entries) != 3 {
		t.Fatalf("%d entries, want 3", len(entries))
	}
	if a, _ := entries[0].Getenv("A"); a != "1" || entries[0].Command != "one" || entries[1].Command != "two" {
		t.Errorf("mixed line ends give %+v", entries[:2])
	}
	if entries[2].Err == nil {
		t.Error("a job behind a carriage return is dropped without a word")
	}
}

func TestEnvironmentIsReadAsPAMReadsIt(t *testing.T) {
	got := fmt.Sprintf("%q", ParseEnvironment("A=1\n# B=2\n export C=\"x y\"\nHOME=/\nnonsense\nA=$C#rest\n"))
	if want := `["C=x y" "A=$C"]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEnvironmentWithContinuedLines(t *testing.T) {
	got := ParseEnvironment("A=one:\\\n# comment\ntwo:\\ \r\nthree\n# not continued \\\nB=b\n")
	if want := []string{"A=one:two:three", "B=b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
