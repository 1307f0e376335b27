package tasks_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"hb/commands/tasks"
	"hb/core"
)

// scheduleSamples has a use of each flag of hb schedule add, with the flags that it needs. It lacks
// --event, which has no time, and --pool, because a development node has no pools.
var scheduleSamples = []string{
	"--tz Europe/Berlin", "--overlap queue", "--catch-up skip", "--within 90m", "--jitter 1m1.5s", "--overdue-after 25h",
	"--on a", "--where k=v", "--need cpus=1,mem=1500K", "--priority low", "--exclusive key", "--at-most db=2",
	"--retries 2 --retry-delay 1.001s", "--once", "--time-limit 4h", "--grace 7s", "--signal USR1", "--on-failure /bin/true",
	"--env TOKEN=a'\"b", "--env RAW=\xff", "--cwd /usr", "--user root", "--script short", "--script long", "--stdin",
	"--send short", "--fetch out/result:here", "--replicate", "--each lines", "--each lines --send {}", "--each zeros --null",
	"--each table --colsep ,+ --header --send {file}", "--each table --colsep , --fetch {2}",
	"--all --skip-down", "--array 1-3 --parallel 2 --max-failures all", "--prefer idle", "--weight 2.5", "--keep 3d",
	"--no-queue", "--on a --rerun",
}

func TestEditingTheTimeChangesNothingElse(t *testing.T) {
	for _, f := range tasks.ScheduleCommand().Subcommands[0].Flags {
		if name := f.Names()[0]; !strings.Contains(strings.Join(scheduleSamples, " ")+" --event --replace --pool ", "--"+name+" ") {
			t.Errorf("no sample has --%s", name)
		}
	}
	n := startNode(t, "--name", "a", "--tag", "k=v")
	t.Chdir(t.TempDir())
	long := "#!/bin/sh\n" + strings.Repeat("true\n", 20_000)
	for name, text := range map[string]string{"short": "#!/bin/sh\ntrue\n", "long": long, "lines": "short\nlong\n", "table": "file,n\nshort,1\n", "zeros": "short\x00long\x00"} {
		if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("VISUAL", `sed -i 's/"30 2 /"30 3 /'`)
	random := rand.New(rand.NewPCG(1, 2))
	cases := slices.Clone(scheduleSamples)
	for range 40 {
		flags := ""
		for _, i := range random.Perm(len(scheduleSamples))[:5] {
			flags += " " + scheduleSamples[i]
		}
		cases = append(cases, flags)
	}
	cases = append(cases, "--stdin", "--stdin", "--stdin") // with each kind of input
	definitions := func() map[string]string {
		list, err := n.Client.Schedules(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		all := map[string]string{}
		for _, sc := range list.Schedules {
			sc.Set = nil
			sc.Next = nil
			text, _ := json.Marshal(sc)
			all[sc.Name] = string(text)
		}
		return all
	}
	for i, flags := range cases {
		name := fmt.Sprint("job.", i)
		if i%2 == 0 { // the schedule stays in the group when it is replaced
			mustHB(t, n, fmt.Sprintf("group = 'g'\npartial = true\n[schedules.%q]\ncron = '@yearly'\ncommand = 'true'", name), "schedule", "apply", "-")
		}
		add := strings.Fields("schedule add --replace " + name + " " + flags)
		input := ""
		if strings.Contains(flags, "--stdin") {
			input = []string{"text\r\n", "\xff", long}[i%3]
		}
		_, stderr, code := tryHB(n, input, append(add, "30 2 29 2 *", "--", "echo", "a b")...)
		if code == int(core.CodeUsage) && i >= len(scheduleSamples) {
			continue // the flags exclude each other
		}
		if code != 0 {
			t.Errorf("%s: %s", flags, stderr)
			continue
		}
		if i%3 == 0 {
			mustHB(t, n, "", "schedule", "pause", name)
		}
		want := definitions()
		want[name] = strings.Replace(want[name], "30 2 ", "30 3 ", 1)
		printed := mustHB(t, n, "", "schedule", "edit", name)
		if got := definitions(); !maps.Equal(got, want) || strings.Count(printed, "\n") != 3 {
			t.Errorf("%s: printed %q\ngot  %s\nwant %s", flags, printed, got[name], want[name])
		}
	}
}
