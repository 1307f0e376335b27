package tasks

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"hb/commands/call"
	"hb/commands/render"
	"hb/commands/tasks/follow"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// dryRun prints how the leader would place a task.
func dryRun(c *call.Call, cl *client.Client, spec api.Spec, turns *api.Turns) error {
	e, err := askExplanation(c, cl, spec, turns)
	if err != nil {
		return err
	}
	follow.NoteWarnings(c.Console(), e.Warnings)
	if !spec.All {
		return printExplanation(c, e, "")
	}
	if e.Candidates, err = inTurnOrder(c, cl, spec.On, e.Candidates); err != nil {
		return err
	}
	if spec.Exec {
		return printExecTargets(c, e)
	}
	return printExplanation(c, e, describeTargets(c, e))
}

// inTurnOrder returns the candidates that a list of machines selects, in the order of their turns.
// An empty list selects all.
func inTurnOrder(c *call.Call, cl *client.Client, list string, all []api.Candidate) ([]api.Candidate, error) {
	members, err := call.Ask(c, cl.Members)
	if err != nil {
		return nil, err
	}
	machines := call.MachinesOfPool(members, c.String("pool"))
	var ids []string
	if list != "" {
		if ids, err = call.SelectListed(list, machines); err != nil {
			return nil, err
		}
	}
	places := map[string]int{} // by name, from 1; 0 if it is not selected
	for _, m := range machines {
		place := 1
		if list != "" {
			place += slices.Index(ids, m.ID)
		}
		goesLast := m.Role == "leader" && c.Bool("drain")
		if place > 0 && goesLast {
			place = math.MaxInt
		}
		places[m.Name] = place
	}
	if list != "" {
		all = slices.DeleteFunc(all, func(m api.Candidate) bool { return places[m.Node] == 0 })
	}
	slices.SortFunc(all, func(a, b api.Candidate) int {
		return cmp.Or(cmp.Compare(places[a.Node], places[b.Node]), strings.Compare(a.Node, b.Node))
	})
	return all, nil
}

// printExecTargets prints all machines that hb exec selects. It shows no loads, because hb exec ignores them.
func printExecTargets(c *call.Call, e *api.Explanation) error {
	t := &render.Table{Header: []string{"NODE", "RESULT"}, Shrink: []string{"RESULT"}}
	var records []any
	for _, m := range e.Candidates {
		result := "would run"
		if !wouldRun(m) {
			result = follow.MissingReason(*m.Why)
		}
		t.Rows = append(t.Rows, []string{m.Node, result})
		records = append(records, m)
	}
	if err := c.Print(e, records, t); err != nil || c.Format != "table" {
		return err
	}
	_, err := fmt.Fprintf(c.Stdout, "\n%s\n", describeTargets(c, e))
	return err
}

// wouldRun reports whether a task with --all would run on a candidate, now or once the candidate has room.
func wouldRun(m api.Candidate) bool { return m.Why == nil || m.Completion != nil }

// describeTargets describes the members on which a task with --all would run.
func describeTargets(c *call.Call, e *api.Explanation) string {
	var names []string
	for _, m := range e.Candidates {
		if wouldRun(m) {
			names = append(names, render.Safe(m.Node))
		}
	}
	how := ""
	if c.Bool("drain") {
		how = ", one after another, the leader last"
		if n := c.Uint("parallel"); n > 1 {
			how = fmt.Sprintf(", %d at once, the leader last", n)
		}
	}
	if len(names) == 0 {
		return "it would run on no member"
	}
	return fmt.Sprintf("it would run on %s: %s%s", render.Plural(len(names), "member"), hostlist.Some(names), how)
}

// explain prints on stderr how the leader would place a task.
func explain(c *call.Call, cl *client.Client, spec api.Spec, turns *api.Turns) error {
	e, err := askExplanation(c, cl, spec, turns)
	if err != nil || c.Quiet {
		return err
	}
	if e.Once != nil {
		fmt.Fprintf(c.Stderr, "hb: it runs at most once, by run_once in the hb.toml of %s\nhint: to let hb run it again after a failure, add --rerun\n", render.Safe(*e.Once))
	}
	few, rest := bestCandidates(c, e)
	if err := candidateTable(few).Write(c.Stderr, 0, false); err != nil {
		return err
	}
	_, err = io.WriteString(c.Stderr, rest)
	return err
}

func askExplanation(c *call.Call, cl *client.Client, spec api.Spec, turns *api.Turns) (*api.Explanation, error) {
	ctx, cancel, err := c.RequestContext()
	if err != nil {
		return nil, err
	}
	defer cancel()
	if turns != nil {
		return cl.ExplainTurns(ctx, *turns)
	}
	return cl.Explain(ctx, spec)
}

// printExplanation prints the candidates, followed by a conclusion. The default conclusion names
// the chosen member.
func printExplanation(c *call.Call, e *api.Explanation, what string) error {
	shown, rest := bestCandidates(c, e)
	var records []any
	for _, candidate := range e.Candidates {
		records = append(records, candidate)
	}
	if err := c.Print(e, records, candidateTable(shown)); err != nil || c.Format != "table" {
		return err
	}
	choice := rest + cmp.Or(what, "it would wait")
	if what == "" && e.Choice != nil {
		choice = rest + "it would run on " + render.Safe(*e.Choice)
	}
	if e.Demand != nil {
		choice += fmt.Sprintf("; on an ordinary member it should take %.3gs", max(*e.Demand, 0.001))
	}
	if e.Once != nil {
		choice += fmt.Sprintf("\nit would run at most once, by run_once in the hb.toml of %s; --rerun lifts that", render.Safe(*e.Once))
	}
	_, err := fmt.Fprintf(c.Stdout, "\n%s\n", choice)
	return err
}

// maxCandidates is how many candidates of a large cluster a terminal shows.
const maxCandidates = 10

// bestCandidates keeps, for a large cluster on a terminal, the members that would finish first. It
// also returns a line that counts the others, if any.
func bestCandidates(c *call.Call, e *api.Explanation) (few *api.Explanation, rest string) {
	if !c.Console().Crowded(len(e.Candidates)) {
		return e, ""
	}
	all := slices.Clone(e.Candidates)
	rank := func(m *api.Candidate) float64 {
		switch {
		case e.Choice != nil && m.Node == *e.Choice:
			return -1
		case m.Completion != nil && m.Why == nil:
			return *m.Completion
		}
		return math.Inf(1)
	}
	slices.SortStableFunc(all, func(a, b api.Candidate) int { return cmp.Compare(rank(&a), rank(&b)) })
	reasons := map[string]int{}
	for _, m := range all[maxCandidates:] {
		reasons[cmp.Or(render.Text(m.Why), "able to run it")]++
	}
	words := slices.Collect(maps.Keys(reasons))
	slices.SortFunc(words, func(a, b string) int { return cmp.Or(reasons[b]-reasons[a], strings.Compare(a, b)) })
	for i, word := range words {
		words[i] = fmt.Sprintf("%d %s", reasons[word], render.Safe(word))
	}
	some := *e
	some.Candidates = all[:maxCandidates]
	return &some, fmt.Sprintf("%d more: %s\n", len(all)-maxCandidates, hostlist.Some(words))
}

func candidateTable(e *api.Explanation) *render.Table {
	t := &render.Table{Header: []string{"NODE", "SLOTS USED", "OTHER LOAD", "RELATIVE TIME", "FINISH IN", "RESULT", "STRESS", "FREE MEM", "LAST RUNS"}, Shrink: []string{"RESULT"}}
	for _, candidate := range e.Candidates {
		others, done, choice := "", "", render.Text(candidate.Why)
		if candidate.Others != nil {
			others = fmt.Sprintf("%.0f%%", 100**candidate.Others)
		}
		if candidate.Completion != nil {
			done = fmt.Sprintf("%.3gs", *candidate.Completion)
		}
		if e.Choice != nil && candidate.Node == *e.Choice {
			choice = "chosen"
		}
		memory := ""
		if candidate.FreeMemory != nil {
			memory = fmt.Sprintf("%.1fG", float64(*candidate.FreeMemory)/(1<<30))
		}
		tasks := render.Number(candidate.Busy)
		if candidate.Slots != nil {
			tasks += "/" + render.Number(candidate.Slots)
		}
		t.Rows = append(t.Rows, []string{candidate.Node, tasks, others, fmt.Sprintf("%.2g", candidate.Slowness), done, choice, render.Number(candidate.Stress), memory, render.Text(candidate.LastRuns)})
	}
	return t
}
