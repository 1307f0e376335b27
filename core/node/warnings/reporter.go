package warnings

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// RepeatInterval is how often a machine repeats its warnings.
const RepeatInterval = 5 * time.Second

// A Reporter decides when a machine sends its warnings. The zero value has none.
type Reporter struct {
	report  *wire.Warnings // nil if there is no warning
	changed bool           // since the last Take that returned a report
	repeat  core.Instant

	// The receiver at the last Take.
	leader core.NodeID
	term   uint64
}

// Set replaces the warnings.
func (r *Reporter) Set(list []*wire.Warning) {
	var report *wire.Warnings
	if len(list) > 0 {
		report = &wire.Warnings{List: bounded(list)}
	}
	if !proto.Equal(report, r.report) {
		r.report = report
		r.changed = true
	}
}

// Take returns the report that is due for the leader of a term, or nil.
func (r *Reporter) Take(now core.Instant, leader core.NodeID, term uint64) *wire.Warnings {
	isNewLeader := leader != r.leader || term != r.term
	r.leader = leader
	r.term = term
	mustRepeat := r.report != nil && (isNewLeader || now >= r.repeat)
	if !r.changed && !mustRepeat {
		return nil
	}
	r.changed = false
	r.repeat = now.Add(RepeatInterval)
	return &wire.Warnings{List: r.report.GetList()}
}

// Next returns when the warnings must be repeated.
func (r *Reporter) Next() core.Instant {
	if r.report == nil {
		return core.Never
	}
	return r.repeat
}
