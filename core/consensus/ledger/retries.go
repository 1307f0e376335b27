package ledger

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// This file has the facts that link tasks to each other: which task a retry repeats, and whose results
// a task takes. Package tasks/lineage draws the conclusions.

// OriginalOf returns the first task in the series of retries to which a task or an element belongs.
func OriginalOf(t *wire.Task) core.TaskID {
	if r := t.Spec.GetRetry(); r != nil {
		return core.TaskID(r.Original)
	}
	return WholeID(t)
}

// Predecessors returns the IDs that a task's --after and --from have named.
func Predecessors(spec *wire.Spec) [][]byte {
	if len(spec.Follows) > 0 {
		return spec.Follows
	}
	return spec.After
}

// SourceID returns the ID of the task or the element that a source names.
func SourceID(source *wire.Source) core.TaskID {
	if source.Element > 0 {
		return ElementID(core.TaskID(source.Task), source.Element)
	}
	return core.TaskID(source.Task)
}

// GetsFiles reports whether the directory of a task starts with files, either sent or from other tasks.
func GetsFiles(spec *wire.Spec) bool {
	return len(spec.GetFiles().GetId()) > 0 || len(spec.GetFrom()) > 0
}

// LacksInputs reports whether an attempt has failed because it could not get the results that its task takes. That says
// nothing against its machine.
func LacksInputs(spec *wire.Spec, r *wire.Result) bool {
	return len(spec.GetFrom()) > 0 && r.GetNoInputs()
}

// Retries returns the retries of an original that are in the ledger, in the order of their submits.
func (s *State) Retries(original core.TaskID) []*wire.Task {
	if row := s.tasks.retries[original]; row != nil {
		return records(row.entries())
	}
	return nil
}

// noteRetry enters a task under its original, if it is a retry.
func (x *index) noteRetry(e *entry) {
	r := e.spec().Retry
	if r == nil || e.isElement() {
		return
	}
	original := core.TaskID(r.Original)
	if x.retries[original] == nil {
		x.retries[original] = &line{key: (*entry).submitted}
	}
	x.retries[original].insert(e)
}

// forgetRetry undoes noteRetry.
func (x *index) forgetRetry(e *entry) {
	r := e.spec().Retry
	if r == nil {
		return
	}
	original := core.TaskID(r.Original)
	x.retries[original].remove(e)
	if x.retries[original].len() == 0 {
		delete(x.retries, original)
	}
}

// CauseRetriedMeanwhile is the cause of the refusal of a submit with NoRetryAfter.
const CauseRetriedMeanwhile core.Cause = "retried-meanwhile"

// judgeRetry refuses a retry that was planned without knowledge of a later one.
func (s *State) judgeRetry(c *wire.Submit) *wire.Verdict {
	if c.NoRetryAfter == 0 || c.Spec.Retry == nil {
		return nil
	}
	row := s.tasks.retries[core.TaskID(c.Spec.Retry.Original)]
	if row == nil || row.entries()[row.len()-1].submitted().at <= c.NoRetryAfter {
		return nil
	}
	v := refuse(core.CodeBusy, "task %v has just been retried by another request", core.TaskID(c.Spec.Retry.Of))
	v.Cause = string(CauseRetriedMeanwhile)
	return v
}

// judgeLinks refuses links to other tasks that are malformed, or that the cluster does not support.
func judgeLinks(spec *wire.Spec, level core.Features) *wire.Verdict {
	ids := slices.Clone(spec.GetFollows())
	if r := spec.GetRetry(); r != nil {
		ids = append(ids, r.Of, r.Original)
	}
	for _, source := range spec.GetFrom() {
		ids = append(ids, source.GetTask(), source.GetOriginal())
	}
	switch {
	case len(ids) > 0 && level < core.FeaturesPipelines:
		return wire.VerdictOf(NotYetForRollouts("--from"))
	case slices.ContainsFunc(ids, func(id []byte) bool { return len(id) != len(core.TaskID{}) }):
		return refuse(core.CodeBadInput, "a link to another task needs an ID of %d bytes", len(core.TaskID{}))
	case len(spec.GetFrom()) > 0 && (spec.Files == nil || spec.Place != nil || spec.Exec):
		return refuse(core.CodeBadInput, "--from is for an ordinary task with a directory of its own")
	}
	return nil
}

// WithoutRetryLink returns the spec of a retry as a cluster below core.FeaturesPipelines takes it. It does
// not change spec.
func WithoutRetryLink(spec *wire.Spec) *wire.Spec {
	if spec.GetRetry() != nil || len(spec.GetFollows()) > 0 {
		spec = proto.CloneOf(spec)
		spec.Retry = nil
		spec.Follows = nil
	}
	return spec
}

// withoutAwaited returns spec with the predecessors that its submitter has named, in place of those that hb has
// chosen to wait for, which depend on the moment of the submit. It does not change spec.
func withoutAwaited(spec *wire.Spec) *wire.Spec {
	if len(spec.GetFollows()) == 0 {
		return spec
	}
	spec = proto.CloneOf(spec)
	spec.After, spec.Follows = spec.Follows, nil
	if len(spec.From) > 0 {
		spec.AfterEnded = nil
	}
	return spec
}

// Needed returns the originals of the tasks whose results open tasks take, and the retries of those originals
// that are in the view.
func (v View) Needed() (originals, retries map[core.TaskID]bool) {
	originals, retries = map[core.TaskID]bool{}, map[core.TaskID]bool{}
	for _, k := range v {
		if k.task != nil && k.task.N == 0 {
			for _, source := range k.task.Spec.From {
				originals[core.TaskID(source.Original)] = true
			}
		}
	}
	for _, k := range v {
		if k.past == nil || k.past.submitted.n > 0 {
			continue
		}
		if r := k.past.spec.Retry; r != nil && originals[core.TaskID(r.Original)] {
			retries[k.past.id] = true
		}
	}
	return originals, retries
}
