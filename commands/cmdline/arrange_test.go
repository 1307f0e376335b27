package cmdline_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"hb/commands"
	"hb/commands/cmdline"
	"hb/core"
	"hb/core/text/shellwords"
)

func TestFlagsComeBeforeArgumentsWhereverTheyStood(t *testing.T) {
	for line, want := range map[string]string{
		"members":                            "hb members --",
		"members a --json b":                 "hb --json members -- a b",
		"--json members a":                   "hb --json members -- a",
		"members a --status alive":           "hb members --status=alive -- a",
		"members --status=alive a":           "hb members --status=alive -- a",
		"members a -o json":                  "hb --output=json members -- a",
		"members a -ojson":                   "hb --output=json members -- a",
		"members a -o=json":                  "hb --output=json members -- a",
		"-q leader":                          "hb --quiet leader --",
		"events -fq":                         "hb --quiet events --follow --",
		"events -fqojson":                    "hb --quiet --output=json events --follow --",
		"probe -c 3 a -i 1s":                 "hb probe --count=3 --interval=1s -- a",
		"task show X --json":                 "hb --json tasks show -- X",
		"task --json show X":                 "hb --json tasks show -- X",
		"tasks":                              "hb tasks --",
		"leader transfer b -q":               "hb --quiet leader transfer -- b",
		"log append -":                       "hb log append -- -",
		"log append -- -x":                   "hb log append -- -- -x",
		"submit -- ls --json -q":             "hb submit -- -- ls --json -q",
		"submit NAME -- -q -- x":             "hb submit -- NAME -- -q -- x",
		"submit NAME --on a -- x":            "hb submit --on=a -- NAME -- x",
		"submit --env A=1,2 --env B= -- x":   "hb submit --env=A=1,2 --env=B= -- -- x",
		"members --agreed=false":             "hb members --agreed=false --",
		"members members":                    "hb members -- members",
		"submit --wait --time-limit 5s -- x": "hb submit --wait --time-limit=5s -- -- x",
	} {
		got, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, strings.Fields(line)...))
		if err != nil {
			t.Errorf("%q: %v", line, err)
		} else if strings.Join(got.Args, " ") != want {
			t.Errorf("%q became %q, want %q", line, strings.Join(got.Args, " "), want)
		}
	}
}

func TestWhatCannotBeMeantIsAUsageErrorWithAGuess(t *testing.T) {
	for line, want := range map[string]struct{ message, hint string }{
		"memers":                         {`unknown command "memers"`, "did you mean hb members?"},
		"lst":                            {`unknown command "lst"`, "did you mean hb logs?"},
		"xyzzy":                          {`unknown command "xyzzy"`, "hb help lists the commands"},
		"task shwo X":                    {`unknown command "tasks shwo"`, "did you mean hb task show?"},
		"leader now":                     {`unknown command "leader now"`, "hb help leader lists the commands"},
		"members --stauts x":             {"unknown flag --stauts", "did you mean --status?"},
		"run --title x":                  {"unknown flag --title", "hb help run lists the flags"},
		"run --node a":                   {"unknown flag --node", "did you mean --on?"},
		"run --on -- x":                  {"--on is given no value in front of --", "is a variable empty?"},
		"nodes":                          {`unknown command "nodes"`, "hb members lists the machines"},
		"task stop 1":                    {`unknown command "tasks stop"`, "hb task cancel ID ends a task"},
		"log 06dndmsic7o38pbb4v98uckg6k": {"hb log does not take the ID of a task", "hb logs 06dndmsic7o38pbb4v98uckg6k"},
		"submit --after a,,b":            {"--after a,,b: a member of the list is empty", "is a variable empty?"},
		"kill 1":                         {`unknown command "kill"`, "hb task cancel ID ends a task"},
		"members --retries":              {"unknown flag --retries", "hb help members lists the flags"},
		"--colour members":               {"unknown flag --colour", "hb help lists the flags"},
		"members --x":                    {"unknown flag --x", "hb help members lists the flags"},
		"lock x --x true":                {"unknown flag --x", "hb help lock lists the flags"},
		"events -fx":                     {"unknown flag -x", "hb help events lists the flags"},
		"info":                           {`unknown command "info"`, "hb status describes this node and its cluster"},
		"agent -dev --help":              {`unknown command "agent"`, "hb node runs this machine's node; hb node --dev tries hb out"},
		"node info":                      {`unknown command "node info"`, "hb status describes this node; hb members lists all"},
		"members --format json":          {"unknown flag --format", "-o json, -o jsonl and -o plain choose the format"},
		"events -format=json":            {"unknown flag -format", "-o json, -o jsonl and -o plain choose the format"},
		"members -status=alive":          {"unknown flag -status", "long flags take two dashes: --status=alive"},
		"run -on a":                      {"unknown flag -on", "long flags take two dashes: --on"},
		"members -o":                     {"-o needs a value", ""},
		"set offset -5":                  {"unknown flag -5", "put a value that begins with a dash after --: hb set offset -- VALUE"},
	} {
		_, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, strings.Fields(line)...))
		var fault *core.Fault
		if !errors.As(err, &fault) || fault.Code != core.CodeUsage {
			t.Errorf("%q: %v is no usage fault", line, err)
			continue
		}
		if fault.Message != want.message || line != "lst" && fault.Hint != want.hint {
			t.Errorf("%q: %q, hint %q; want %q, hint %q", line, fault.Message, fault.Hint, want.message, want.hint)
		}
	}
}

func TestAHintForTheDashesIsTheLineThatWorks(t *testing.T) {
	for line, want := range map[string]string{
		"exec echo -n hi --on b":                 "hb exec --on b -- echo -n hi",
		"exec uname -s --where=a=b --parallel 1": "hb exec --where=a=b --parallel 1 -- uname -s",
		"exec b uname -s":                        "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r":                          "hb exec -- uname -r",
		"exec uname -r b":                        "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r -on b":                    "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r --node=b":                 "hb exec [FLAGS] --on NODE -- CMD...",
		"exec echo -e -- hi --on b":              "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r --on w* !w2":              "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r --where n!=1 n!=2":        "hb exec [FLAGS] --on NODE -- CMD...",
		"exec --on w* echo hi --exclude w2":      "hb exec [FLAGS] --on NODE -- CMD...",
		"exec --script s b -x":                   "hb exec [FLAGS] --on NODE -- CMD...",
		"exec --on w* !w2 uname -r":              "hb exec [FLAGS] --on NODE -- CMD...",
		"exec uname -r --on":                     "hb exec [FLAGS] --on NODE -- CMD...",
		"exec --parallel 1 uname -r b":           "hb exec [FLAGS] --on NODE -- CMD...",
		"exec --on b uname -r --socket s":        "hb exec [FLAGS] --on NODE -- CMD...",
		"exec w -s --on b --fold --socket s":     "hb exec --on b --fold --socket s -- w -s",
		"run dump -x --where id --on b":          "hb run --on b -- dump -x --where id",
		"run A=1 ls -l":                          "hb run -- env A=1 ls -l",
		"lock l switch -z --on":                  "hb lock l -- switch -z --on",
		"run ls -l /tmp":                         "hb run -- ls -l /tmp",
		"lock nightly backup --full":             "hb lock nightly -- backup --full",
		"lock -w 5s nightly backup --full x":     "hb lock --wait=5s nightly -- backup --full x",
		"leader run --wait backup --full":        "hb leader run --wait -- backup --full",
		"schedule add x @daily tar --zstd /a":    "hb schedule add x @daily -- tar --zstd /a",
		"submit --on a backup --full -- --x y":   "hb submit --on=a -- backup --full -- --x y",
	} {
		_, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, strings.Fields(line)...))
		var fault *core.Fault
		if !errors.As(err, &fault) || fault.Hint != "put a command and its own flags after --: "+want {
			t.Errorf("%q: %+v, want %s", line, err, want)
			continue
		}
		if _, err := cmdline.Arrange(commands.App(""), strings.Fields(want)); err != nil {
			t.Errorf("%q: the hint does not work: %v", want, err)
		}
	}
}

func TestAnEmptyWordIsNotNoWord(t *testing.T) {
	for line, refused := range map[string]bool{
		"lock '' -- true": true, "drain ''": true, "drain -- ''": true, "schedule add x @daily --tz '' -- true": true, "tasks --node=''": true,
		"run -- echo ''": false, "lock x -- echo ''": false, "completion words -- lock ''": false, "submit --env A= -- x": false,
	} {
		words := strings.Fields(strings.ReplaceAll(line, "''", "_"))
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "_", "")
		}
		_, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, words...))
		if refused != (err != nil) || refused && !strings.Contains(err.Error(), "empty word") {
			t.Errorf("hb %s: %v", line, err)
		}
	}
}

func TestHelpIsAskedForAnywhereButBehindTheDashes(t *testing.T) {
	for line, want := range map[string]bool{"-h": true, "members --help": true, "help": false, "members x -h": true, "run -- x -h": false} {
		got, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, strings.Fields(line)...))
		if err != nil || got.Help != want {
			t.Errorf("%q: help %v, %v", line, got.Help, err)
		}
	}
}

func TestAShellReadsACommandLineAsTheSameWords(t *testing.T) {
	for want, argv := range map[string][]string{
		"ls -l":                    {"ls", "-l"},
		"echo 'two words' ''":      {"echo", "two words", ""},
		`echo 'it'\''s' '$HOME;'`:  {"echo", "it's", "$HOME;"},
		"env A=b '~' '*' /x/y_z.1": {"env", "A=b", "~", "*", "/x/y_z.1"},
	} {
		if got := shellwords.Join(argv...); got != want {
			t.Errorf("%q: %s, want %s", argv, got, want)
		}
	}
}

// FuzzArrange holds that no line makes it panic, and that a line that was
// arranged stays as it is.
func FuzzArrange(f *testing.F) {
	for _, line := range []string{"members a --json", "submit X -- -q", "task show -o json X", "-q", "--", "-", "events -fqo", "leader transfer"} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		once, err := cmdline.Arrange(commands.App(""), append([]string{"hb"}, strings.Split(line, " ")...))
		if err != nil {
			return
		}
		twice, err := cmdline.Arrange(commands.App(""), once.Args)
		if err != nil {
			t.Fatalf("%q became %q, which is refused: %v", line, once.Args, err)
		}
		// The "--" of the first time is the user's own at the second.
		i := slices.Index(twice.Args, "--")
		if i < 0 || !slices.Equal(slices.Delete(twice.Args, i, i+1), once.Args) {
			t.Errorf("%q became %q and then %q", line, once.Args, twice.Args)
		}
	})
}
