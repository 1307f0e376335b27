package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"hb/commands/call"
	"hb/commands/console"
	"hb/commands/render"
	"hb/core/api"
)

func runLogStatus(c *call.Call) error {
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	list, err := cl.Positions(ctx)
	if err != nil {
		return err
	}
	t := &render.Table{
		Header: []string{"NAME", "ROLE", "STATUS", "TERM", "COMMITTED", "APPLIED", "LAG", "LOG", "SNAPSHOT"},
		Drop:   []string{"TERM", "SNAPSHOT", "LOG"},
		Paint:  "STATUS",
	}
	shown, rest := list.Members, []api.Position(nil)
	if c.Console().Crowded(len(shown)) {
		shown, rest = furthestBehind(shown)
	}
	var records []any
	for _, m := range shown {
		span, lag := "", ""
		if m.First != nil && m.Last != nil {
			span = *m.First + "-" + *m.Last
		}
		if m.Lag != nil {
			lag = strconv.FormatInt(*m.Lag, 10)
		}
		t.Rows = append(t.Rows, []string{
			m.Name, m.Role, m.Status, render.Text(m.Term), render.Text(m.Commit), render.Text(m.Applied), lag, span, render.Text(m.Snapshot),
		})
		records = append(records, render.Record("hb.position/1", m))
	}
	if err := c.Print(list, records, t); err != nil || len(rest) == 0 {
		return err
	}
	most := int64(0)
	for _, m := range rest {
		most = max(most, lagOf(m))
	}
	_, err = fmt.Fprintf(c.Stdout, "%d more members, at most %d entries behind; hb log status | less shows them\n", len(rest), most)
	return err
}

// maxLearnersShown is how many live non-voters are listed: those that lag most.
const maxLearnersShown = 10

// furthestBehind splits many members into those worth listing and the rest.
func furthestBehind(members []api.Position) (some, rest []api.Position) {
	for _, m := range members {
		if m.Role != "member" || m.Status != "alive" && m.Status != "left" {
			some = append(some, m)
		} else {
			rest = append(rest, m)
		}
	}
	slices.SortStableFunc(rest, func(a, b api.Position) int { return cmp.Compare(lagOf(b), lagOf(a)) })
	most := min(console.ManyRows, len(some)+maxLearnersShown)
	all := append(some, rest...)
	return all[:most], all[most:]
}

// lagOf returns how many entries a member has yet to apply, or 0 if that is unknown.
func lagOf(m api.Position) int64 {
	if m.Lag == nil {
		return 0
	}
	return *m.Lag
}
