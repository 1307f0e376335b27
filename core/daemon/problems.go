package daemon

import (
	"time"

	"hb/core/api"
	"hb/core/control"
	"hb/core/linux/systemd"
	"hb/core/node"
	"hb/core/problems"
	"hb/core/wire"
)

// watchProblems keeps the node's list of problems until the node ends.
func (d *daemon) watchProblems() {
	m, o := &d.problems, &d.options
	m.Log, m.DataDir, m.Service, m.Syncs = d.logger.line, o.Config.Node.Data, o.Notify != nil, d.writer.LogSyncs()
	m.Delays = func() (paused, late time.Duration) {
		return time.Duration(d.figures.paused.Load()), time.Duration(d.slack.delay.Load())
	}
	m.Share = func(list []*wire.Warning) { d.queue.tell(node.Warned{List: list}) }
	m.Refused = d.Manager.Refused
	var filters systemd.ServiceFilters
	m.ServiceLimits = func() []string { return append(systemd.ServiceLimits(), filters.Names()...) }
	if o.Reload != nil {
		m.Config = o.Reload.Watch
	}
	go m.Run(d.ctx, control.Local(d)) // a disk that hangs may keep it
}

// Judge implements control.Judge.
func (d *daemon) Judge(f *problems.Facts) *api.Problems { return d.problems.Judge(f) }
