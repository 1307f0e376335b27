package control

import (
	"context"
	"math"
	"net/http"
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger"
	"hb/core/node/status"
	"hb/core/wire"
)

// Accounts is a Backend that can ask the members for the account of a submitter.
type Accounts interface {
	// SearchAccount returns when the node knows whether a member can run a task as its submitter,
	// or cannot find that out soon.
	SearchAccount(context.Context, *wire.Spec)
}

// sign records in a spec who submits it, and with which rights. A task that is run again keeps
// its submitter.
func (s server) sign(ctx context.Context, spec *wire.Spec) error {
	c := callerOf(ctx)
	if spec.Exec && c.Right < Admin {
		return core.Faultf(core.CodeDenied, "%s may not use hb exec: only administrators may", c.title()).WithHint("hb run --all runs a command on all members as an ordinary task")
	}
	if spec.Urgent && c.Right < Admin {
		return core.Faultf(core.CodeDenied, "%s may not use --urgent: only administrators may", c.title()).WithHint("--priority high takes one of the next free slots")
	}
	if ledger.Closed(spec) && c.Right < Admin {
		return core.Faultf(core.CodeDenied, "%s may not use --user: only administrators may", c.title()).
			WithHint("an administrator can define a task with a user in hb.toml, and let you start it")
	}
	if spec.By != "" {
		return nil
	}
	signature := c.signature()
	spec.By = signature.By
	spec.Admin = signature.Admin
	spec.OwnersOnly = signature.OwnersOnly
	if accounts, ok := s.backend.(Accounts); ok {
		accounts.SearchAccount(ctx, spec)
	}
	if spec.Admin || c.InGroup == nil {
		return nil
	}
	lists, err := s.whoLists(ctx, spec)
	spec.Groups = c.groupsAmong(lists)
	return err
}

// whoLists returns the distinct who lists that members have for the named tasks that a spec
// can start: its own, its check, and that of --on-failure.
func (s server) whoLists(ctx context.Context, spec *wire.Spec) (lists [][]string, err error) {
	named := len(spec.GetArgv()) == 0
	check := ""
	if spec.GetTurns().GetNamed() && len(spec.Turns.Check) > 0 {
		check = spec.Turns.Check[0]
	}
	if !named && spec.GetOnFailure() == "" && check == "" {
		return nil, nil
	}
	view, err := one[status.MembersView](ctx, s, status.GetMembers{Workers: true})
	for i := range view.Members {
		for _, d := range view.Members[i].Offer.GetTasks() {
			started := named && d.Name == spec.GetName() || d.Name == spec.GetOnFailure() || d.Name == check
			if started && len(d.Who) > 0 && !slices.ContainsFunc(lists, func(who []string) bool { return slices.Equal(who, d.Who) }) {
				lists = append(lists, d.Who)
			}
		}
	}
	return lists, err
}

// groupsAmong returns the caller's groups among those that the lists name, sorted.
func (c Caller) groupsAmong(lists [][]string) (groups []string) {
	for _, word := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...)))) {
		if group, isGroup := strings.CutPrefix(word, "@"); isGroup && c.InGroup != nil && c.InGroup(group) {
			groups = append(groups, group)
		}
	}
	return groups
}

// mayRepeat returns an error if running a spec again, with the rights of its submitter, could
// start an urgent or named task that the caller may not start.
func (s server) mayRepeat(ctx context.Context, spec *wire.Spec) error {
	c := callerOf(ctx)
	if c.Right >= Admin {
		return nil
	}
	if ledger.Closed(spec) {
		return ledger.NotAdmin("this task")
	}
	if spec.GetUrgent() {
		return core.Faultf(core.CodeDenied, "%s may not repeat a task with --urgent: only administrators may", c.title())
	}
	lists, err := s.whoLists(ctx, spec)
	caller := &wire.Spec{By: c.name(), Groups: c.groupsAmong(lists)}
	for _, who := range lists {
		if ledger.MayStart(spec, who) && !ledger.MayStart(caller, who) {
			return core.Faultf(core.CodeDenied, "%s may not start %s: only %s and administrators may", c.title(), spec.GetName(), strings.Join(who, ", ")).
				WithHint("in a member's hb.toml, who under [tasks.NAME] lists the users and groups that may")
		}
	}
	return err
}

// checkNotClosed returns an error if a schedule exists, and is closed to the caller.
func (s server) checkNotClosed(r *http.Request, name string) error {
	if isAdmin(r.Context()) {
		return nil
	}
	sc, err := s.findSchedule(r, name)
	if ledger.Closed(sc.GetSpec()) {
		return ledger.NotAdmin("schedule " + name)
	}
	return err
}

// mayFire is mayRepeat for the schedule in a request's path. It returns the Order of the definition
// that it has checked, so that the log can refuse to start any other, or 0 if the caller may start any.
func (s server) mayFire(r *http.Request) (order uint64, err error) {
	if callerOf(r.Context()).Right >= Admin {
		return 0, nil
	}
	sc, err := s.findSchedule(r, r.PathValue("name"))
	if sc == nil {
		return math.MaxUint64, err
	}
	return sc.Order, s.mayRepeat(r.Context(), sc.GetSpec())
}
