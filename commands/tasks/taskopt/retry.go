package taskopt

import (
	"slices"

	"hb/commands/console"
	"hb/core/api"
)

// RetryChange returns the options that hb task retry replaces, or nil if none was given.
func (o *Options) RetryChange(c *console.Console) (_ *api.RetryChange, err error) {
	if !slices.ContainsFunc(o.rows(), func(opt option) bool { return o.Given[opt.name] }) {
		return nil, nil
	}
	change := &api.RetryChange{Need: splitNeeds(o.Need), Priority: o.Priority}
	if o.Given["time-limit"] {
		change.TimeLimit = &o.TimeLimit
	}
	if o.Given["parallel"] {
		change.Parallel = &o.Parallel
	}
	if change.MaxFailures, err = parseMaxFailures(o.MaxFailures); err != nil {
		return nil, err
	}
	return change, o.readNeeds(c, &api.Spec{})
}
