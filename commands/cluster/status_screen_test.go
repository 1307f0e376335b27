package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hb/commands/render"
	"hb/core/api"
)

func TestStatusKeepsTheStateOnAScreenOf24Lines(t *testing.T) {
	threeLines := strings.Repeat("word ", 30)
	for _, problems := range []int{2, 9} {
		s := &api.Status{Health: "degraded", Unconfined: &threeLines}
		for n := range problems {
			s.Problems = append(s.Problems, api.Problem{
				Code: fmt.Sprint("code-", n), Severity: api.Warning, What: threeLines, Cause: threeLines, Remedy: []string{"hb doctor", "hb forget web3"},
			})
		}
		page := statusPage(s)
		if !slices.Equal(fitScreen(page, 0, 0), page) {
			t.Error("the page is shortened without a terminal")
		}
		var out strings.Builder
		err := render.Pairs(&out, fitScreen(page, 80, 24), 80, false)
		if err != nil {
			t.Fatal(err)
		}
		lines := slices.Collect(strings.Lines(out.String()))
		if problems == 2 && len(lines) > 23 || strings.Count(out.String(), "[code-") != problems {
			t.Errorf("%d problems, in %d lines:\n%s", problems, len(lines), &out)
		}
		screen := strings.Join(lines[max(0, len(lines)-23):], "")
		for _, want := range []string{"degraded", "members", "leader", "voters"} {
			if !strings.Contains(screen, want) {
				t.Errorf("the screen lacks %q:\n%s", want, screen)
			}
		}
	}
}

func TestNotesAndPoolsDoNotPushTwoProblemsOffTheScreen(t *testing.T) {
	threeLines := strings.Repeat("word ", 30)
	s := &api.Status{Health: "degraded"}
	for n, severity := range []api.Severity{api.Critical, api.Warning, api.Note, api.Note, api.Note} {
		s.Problems = append(s.Problems, api.Problem{
			Code: fmt.Sprint("code-", n), Severity: severity, What: threeLines, Cause: "a cause", Remedy: []string{fmt.Sprint("remedy-", n)},
		})
		s.Pools = append(s.Pools, api.Pool{Name: fmt.Sprint("pool-", n), Running: 1})
		s.StateMachines = append(s.StateMachines, api.StateMachine{Name: fmt.Sprint("state-", n)})
	}
	var out strings.Builder
	if err := render.Pairs(&out, fitScreen(statusPage(s), 80, 24), 80, false); err != nil {
		t.Fatal(err)
	}
	screen := out.String()
	if lines := strings.Count(screen, "\n"); lines > 23 || strings.Count(screen, "remedy-") != 3 {
		t.Errorf("got %d lines, want at most 23 with three remedies:\n%s", lines, screen)
	}
	for _, want := range []string{"remedy-0", "remedy-1", "remedy-2", "degraded", "(2 more notes)"} {
		if !strings.Contains(screen, want) {
			t.Errorf("the screen lacks %q:\n%s", want, screen)
		}
	}
}

func TestTwoProblemsWithLongNamesFitTheScreen(t *testing.T) {
	name := strings.Repeat("n", 63)
	s := &api.Status{Health: "degraded"}
	for _, subject := range []string{name, "m" + name[1:]} {
		s.Problems = append(s.Problems, api.Problem{
			Code: "member-dead", Severity: api.Warning, Subject: subject, What: "dead: " + subject, Cause: "called dead by " + name,
			Remedy: append([]string{"first step on " + subject}, slices.Repeat([]string{"later step on " + subject}, 4)...),
		})
	}
	var out strings.Builder
	if err := render.Pairs(&out, fitScreen(statusPage(s), 80, 24), 80, false); err != nil {
		t.Fatal(err)
	}
	screen := out.String()
	if strings.Count(screen, "\n") > 23 || strings.Count(screen, "first step") != 2 || !strings.Contains(screen, "more to do") {
		t.Errorf("want at most 23 lines, with both first steps and a pointer to the others:\n%s", screen)
	}
}

func TestOneRemedyStaysIfThereIsNoRoomForTwo(t *testing.T) {
	page := [][2]string{
		{"warning", "a"}, {remedyLabel, "repair a"},
		{"warning", "b"}, {remedyLabel, "repair b"},
		{"details", wholePage},
	}
	want := [][2]string{page[0], page[1], page[2], {"details", wholePage + " (more to do)"}}
	if got := fitExplanations(page, 80, 5); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
