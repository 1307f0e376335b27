package tasks

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/olekukonko/tablewriter/pkg/twwidth"

	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
)

var tableTime = time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)

// drawWord returns a word that is usually short, and may have wide or control characters.
func drawWord(r *rand.Rand) string {
	letters := []rune([]string{"abcdefgh-", "abcdefgh-", "日本語データ", "aé🙂", "ab\n\x1b"}[r.IntN(5)])
	word := []rune{'w'}
	for range r.IntN([]int{6, 14, 70}[r.IntN(3)]) {
		word = append(word, letters[r.IntN(len(letters))])
	}
	return string(word)
}

// drawTask returns a task of any kind and status.
func drawTask(r *rand.Rand) api.TaskRow {
	var random [10]byte
	for i := range random {
		random[i] = byte(r.Uint32())
	}
	submitted := tableTime.Add(-time.Duration(r.Int64N(int64(time.Second) << r.IntN(26))))
	id := core.MintTaskID(submitted.UnixMilli(), random).String()
	t := api.TaskRow{ID: id, Name: drawWord(r), Argv: []string{drawWord(r), drawWord(r)}, Submitted: &submitted, By: new(drawWord(r))}
	t.Status = TaskStatuses()[r.IntN(len(TaskStatuses()))]
	switch {
	case t.Status == api.Held && r.IntN(2) == 0:
		t.After = []string{id}
	case t.Status == api.Held:
		t.At = new(tableTime.Add(time.Hour))
	case api.IsFinal(t.Status):
		t.Ended = &tableTime
		t.Exit = new(r.IntN(256))
		t.Took = tableTime.Sub(submitted).Seconds()
	default:
		t.Started = &submitted
	}
	if r.IntN(4) == 0 {
		t.Schedule = new(drawWord(r))
	}
	if r.IntN(3) > 0 {
		t.Node = new(drawWord(r))
		return t
	}
	total := 2 + r.Uint32N([]uint32{10, 500, 99_999}[r.IntN(3)])
	done := r.Uint32N(total + 1)
	if t.Status == api.Held {
		done = 0
	}
	t.Progress = &api.Progress{Total: total, Done: done, Failed: r.Uint32N(done + 1)}
	t.Machines = []string{"", "*", drawWord(r)}[r.IntN(3)]
	return t
}

func linesOf(t *testing.T, screen terminalList, tasks []api.TaskRow) []string {
	t.Helper()
	screen.now = tableTime
	var b strings.Builder
	if err := screen.table(tasks).Write(&b, screen.width, false); err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
}

func TestAnyListOfTasksFitsTheTerminal(t *testing.T) {
	for seed := range uint64(500) {
		r := rand.New(rand.NewPCG(seed, 0))
		screen := terminalList{width: []int{80, 100, 60 + r.IntN(160)}[r.IntN(3)]}
		screen.by = screen.width >= 80 && r.IntN(5) == 0
		var tasks []api.TaskRow
		for range 1 + r.IntN(12) {
			tasks = append(tasks, drawTask(r))
		}
		lines := linesOf(t, screen, tasks)
		fail := func(format string, args ...any) {
			t.Fatalf("seed %d, %d columns: %s\n%s", seed, screen.width, fmt.Sprintf(format, args...), strings.Join(lines, "\n"))
		}
		header := strings.Fields(lines[0])
		if want := strings.Fields(linesOf(t, screen, nil)[0]); !slices.Equal(header, want) {
			fail("the columns are %v, and without tasks %v", header, want)
		}
		for _, column := range []string{"NODE", "SUBMITTED", "TOOK", "EXIT"} {
			if screen.width >= 100 && !slices.Contains(header, column) {
				fail("%s is missing", column)
			}
		}
		for _, line := range lines {
			if got := twwidth.Width(line); got > screen.width {
				fail("a line is %d wide", got)
			}
		}
		for i, task := range tasks {
			line := lines[i+1]
			if id := strings.Fields(line)[0]; len(id) < shortID || !strings.HasPrefix(task.ID, id) {
				fail("%q does not stand for %s", id, task.ID)
			}
			before, _, whole := strings.Cut(line, "  "+task.Status+" ")
			if !whole || twwidth.Width(before)+2 != strings.Index(lines[0], "STATUS") {
				fail("the status of row %d is not below its header", i+1)
			}
			if p := task.Progress; p != nil && p.Failed > 0 && screen.width >= 80 && !screen.by {
				if want := fmt.Sprintf("%d/%d, %d failed", p.Done, p.Total, p.Failed); !strings.Contains(line, want) {
					fail("row %d lacks %q", i+1, want)
				}
			}
		}
	}
}

func TestATerminalShowsWhereAndHowLongTasksRun(t *testing.T) {
	ago := func(d time.Duration) *time.Time { return new(tableTime.Add(-d)) }
	tasks := []api.TaskRow{
		{ID: "06hd636a9mr2i7gbt48g1kttfc", Name: "uptime", Argv: []string{"uptime"}, Status: api.Succeeded, Submitted: ago(50 * time.Hour),
			Exit: new(0), Took: 0.031, Machines: "web1", Progress: &api.Progress{Total: 1, Done: 1}},
		{ID: "06hd636g2eg1vn0o2kqdqm7mq8", Name: "sh", Schedule: new("backup-db-shop"), Argv: []string{"sh", "-c", "pg_dump shop"}, Status: api.Failed,
			Submitted: ago(9 * time.Hour), Exit: new(3), Took: 754, Node: new("db1")},
		{ID: "06hd636hjibku81onmspebqags", Name: "resize", Argv: []string{"convert"}, Status: api.Running, Submitted: ago(2 * time.Hour),
			Started: ago(65 * time.Minute), Progress: &api.Progress{Total: 300, Done: 120, Failed: 5}},
		{ID: "06hd636rd1kp5s650m7k0nrtq8", Name: "report", Argv: []string{"report"}, Status: api.Held, Submitted: ago(5 * time.Second),
			After: []string{"06hd636hjibku81onmspebqags"}},
	}
	for width, want := range map[int]string{
		80: `
ID            NAME            STATUS     NODE  AGE  TOOK    COMMAND
06hd636a9mr2  uptime          succeeded  web1  2d   31ms    uptime
06hd636g2eg1  backup-db-shop  failed     db1   9h   12m34s  (exit 3) sh -c 'pg_…
06hd636hjibk  resize          running    -     2h   1h05m   (120/300, 5 failed)…
06hd636rd1kp  report          held       -     5s   -       (after 06hd636hjibk…`,
		100: `
ID            NAME            STATUS     NODE  SUBMITTED    TOOK    EXIT  COMMAND
06hd636a9mr2  uptime          succeeded  web1  02-27 10:00  31ms    0     uptime
06hd636g2eg1  backup-db-shop  failed     db1   03-01 03:00  12m34s  3     sh -c 'pg_dump shop'
06hd636hjibk  resize          running    -     03-01 10:00  1h05m   -     (120/300, 5 failed) conve…
06hd636rd1kp  report          held       -     03-01 11:59  -       -     (after 06hd636hjibk) repo…`,
	} {
		if got := "\n" + strings.Join(linesOf(t, terminalList{width: width}, tasks), "\n"); got != want {
			t.Errorf("at %d columns got%s\nwant%s", width, got, want)
		}
	}
}

func TestShortIDsOfOneMillisecondStillDiffer(t *testing.T) {
	tasks := []api.TaskRow{{ID: "06hd636a9mr2i7gbt48g1kttfc"}, {ID: "06hd636g2eg1vn0o2kqdqm7mq8"}, {ID: "06hd636a9mr2i8aaaaaaaaaaa0"}}
	if got, want := idLength(tasks), len("06hd636a9mr2i7"); got != want {
		t.Errorf("got IDs of %d characters, want %d", got, want)
	}
}

func TestAShortIDDiffersFromThatOfAHiddenHook(t *testing.T) {
	failed := api.MintTask()
	length := idLength([]api.TaskRow{{ID: failed.String(), HookPair: true}})
	if short := failed.String()[:length]; strings.HasPrefix(ledger.FollowUpID(failed).String(), short) {
		t.Errorf("%s is also the start of the hook's ID", short)
	}
}
