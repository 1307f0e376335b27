package doctor

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"hb/core/api"
	"hb/core/client"
	"hb/core/config"
	"hb/core/consensus/ledger"
)

// recentTasks is how many of the newest tasks show who uses the cluster.
const recentTasks = 1000

// lookAtSharing gathers what matters where several users submit.
func (g *gathering) lookAtSharing(ctx context.Context) {
	s := &g.facts.Sharing
	for _, risk := range g.Config.Risks(g.Path) {
		s.Risks = append(s.Risks, [2]string{risk.What, risk.Remedy})
	}
	for _, name := range slices.Sorted(maps.Keys(g.Config.Tasks)) {
		switch t := g.Config.Tasks[name]; {
		case !t.OpenToFiles():
		case t.AcceptFilesSet || g.Config.Node.AllowExec && !g.runsAsSubmitter() || !g.System:
			s.OpenToFiles = append(s.OpenToFiles, name)
		default:
			s.OpenByDefault = append(s.OpenByDefault, name)
		}
	}
	if g.facts.Node == nil || g.facts.Node.Members == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, nodeLimit)
	defer cancel()
	cl := client.New(g.socket())
	defined, err := cl.Defined(ctx)
	if err != nil {
		return // other checks say why the node does not answer
	}
	s.OwnersOnly = defined.OwnersOnly
	tasks, err := cl.TaskPage(ctx, client.TaskQuery{Newest: recentTasks})
	if err != nil {
		return
	}
	for _, t := range tasks.Tasks {
		if t.By != nil {
			s.Submitters = append(s.Submitters, ledger.UserOf(*t.By))
		}
	}
	s.Submitters = slices.Compact(slices.Sorted(slices.Values(s.Submitters)))
}

// runsAsSubmitter reports whether this machine runs commands under their submitters' accounts.
func (g *gathering) runsAsSubmitter() bool {
	isWorker := g.facts.Node != nil && g.facts.Node.Status != nil && g.facts.Node.Status.Role == api.RoleWorker
	runAs := cmp.Or(g.Config.Node.RunAs, config.DefaultRunAs(g.System && !isWorker))
	return g.Config.Node.AllowExec && runAs == config.RunAsSubmitter
}
