package ledger

import (
	"cmp"
	"math"
	"strings"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/authority"
	"hb/core/wire"
)

// blobID is the length of the ID of what a task brings along.
const blobID = 32

// judgeSpec says what keeps a submit from making sense by itself.
func (s *State) judgeSpec(c *wire.Submit) *wire.Verdict {
	spec := c.GetSpec()
	switch size := proto.Size(spec); {
	case len(c.GetTask()) != len(core.TaskID{}) || core.TaskID(c.Task).IsZero():
		return refuse(core.CodeBadInput, "a task ID of %d bytes: %d that are not all zero are needed", len(c.GetTask()), len(core.TaskID{}))
	case !s.isNamed(spec) && (len(spec.GetArgv()) == 0 || spec.Argv[0] == ""):
		return refuse(core.CodeBadInput, "a task without a command")
	case len(spec.Argv) > 0 && len(spec.Args) > 0:
		return refuse(core.CodeBadInput, "a command and the arguments of a task: only one of the two is possible")
	case size > MaxSpecBytes:
		return wire.VerdictOf(CheckSize(spec, MaxSpecBytes))
	case size > SmallSpec && s.features < core.FeaturesLargeSpecs:
		return wire.VerdictOf(CheckSize(spec, SmallSpec).WithHint("the limit is %d once all members run hb 0.4", MaxSpecBytes))
	case spec.TimeLimitNanos < 0:
		return refuse(core.CodeBadInput, "a time limit below zero")
	case spec.Weight < 0 || math.IsNaN(spec.Weight) || math.IsInf(spec.Weight, 0):
		return refuse(core.CodeBadInput, "weight %v: must be zero or more", spec.Weight)
	case spec.Array > MostElements(spec):
		return refuse(core.CodeBadInput, "too many elements (%d; limit %d)", spec.Array, MostElements(spec))
	case spec.Items != nil && (spec.Array == 0 || len(spec.Items.Id) != blobID):
		return refuse(core.CodeBadInput, "items with an ID of %d bytes for %d elements", len(spec.Items.Id), spec.Array)
	case len(spec.Among) > 0 && !spec.All:
		return refuse(core.CodeBadInput, "some of all members, and not for all")
	case spec.Array > 0 && spec.All:
		return refuse(core.CodeBadInput, "an array on all members: only one of the two is possible")
	case spec.All && spec.On != "":
		return refuse(core.CodeBadInput, "on all members and on %s: only one of the two is possible", spec.On)
	case spec.MaxFailures < -1:
		return refuse(core.CodeBadInput, "at most %d failures: -1 is any number", spec.MaxFailures)
	case len(spec.Exclusive) > MaxKeyBytes:
		return wire.VerdictOf(keyTooLong("--exclusive", spec.Exclusive))
	case spec.AtNanos < 0:
		return refuse(core.CodeBadInput, "a time before 1970")
	case spec.KeepNanos < 0:
		return refuse(core.CodeBadInput, "a record that is kept for less than no time")
	case spec.Priority < -1 || spec.Priority > 1:
		return refuse(core.CodeBadInput, "priority %d: must be -1, 0 or 1", spec.Priority)
	case spec.Prefer != "" && spec.Prefer != PreferIdle:
		return refuse(core.CodeBadInput, "prefer %q: there is only %s", spec.Prefer, PreferIdle)
	case spec.Once && spec.Retries > 0:
		v := refuse(core.CodeBadInput, "a task that runs at most once cannot have %d retries", spec.Retries)
		v.Hint = "--on and --all imply --once; to allow retries with them, add --rerun"
		return v
	}
	if fault := CheckBatchOptions(spec); fault != nil {
		return wire.VerdictOf(fault)
	}
	if v := cmp.Or(judgeNeeds(spec), judgeLinks(spec, s.features), judgeExec(spec, s.features), s.judgeUser(spec), s.judgeRetryDelay(spec)); v != nil {
		return v
	}
	for _, b := range []*wire.Blob{spec.Files, spec.Input} {
		if n := len(b.GetId()); n != 0 && n != blobID || n == 0 && b.GetSize() > 0 {
			return refuse(core.CodeBadInput, "files with an ID of %d bytes: %d are needed", n, blobID)
		}
	}
	if v := checkIDs(spec); v != nil {
		return v
	}
	if err := judgeTurns(spec); err != nil {
		return refuse(core.CodeBadInput, "%v", err)
	}
	if spec.Pool != "" {
		if err := authority.CheckPoolName(spec.Pool); err != nil {
			return refuse(core.CodeBadInput, "%v", err)
		}
	}
	for _, w := range spec.Where {
		if _, _, _, ok := ParseWhere(w); !ok {
			return refuse(core.CodeBadInput, "where %q: must be TAG=VALUE or TAG!=VALUE", w)
		}
	}
	for _, kv := range spec.Env {
		if name, _, ok := strings.Cut(kv, "="); !ok || name == "" {
			return refuse(core.CodeBadInput, "environment %q: must be NAME=VALUE", kv)
		}
	}
	return nil
}
