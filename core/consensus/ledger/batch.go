package ledger

import (
	"slices"
	"strings"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// This file has the rules for --signal, --all-env, and the members that a retry avoids.

const (
	// maxEnvironment limits the bytes of an environment. It equals api.MaxEnvironment.
	maxEnvironment = 1 << 20
	// MaxAvoided is how many members a task may avoid.
	MaxAvoided = 16
)

// Signals returns the names that Spec.Signal may have.
func Signals() []string {
	return []string{"HUP", "INT", "QUIT", "USR1", "USR2", "ALRM", "TERM", "XCPU"}
}

// CheckBatchOptions returns an error if the signal, the environment or the avoided members of a
// spec are invalid.
func CheckBatchOptions(spec *wire.Spec) *core.Fault {
	command := len(spec.Argv) > 0 && spec.Place == nil
	env := spec.Environment
	switch {
	case spec.Signal != "" && !slices.Contains(Signals(), spec.Signal):
		return core.Faultf(core.CodeUsage, "--signal %.40q: expected one of %s", spec.Signal, strings.Join(Signals(), ", "))
	case spec.Signal != "" && !command:
		return core.Faultf(core.CodeUsage, "--signal is for a command or a script, not for the task %s of hb.toml", spec.Name)
	case env != nil && !command:
		return core.Faultf(core.CodeUsage, "--all-env is for a command or a script, not for the task %s of hb.toml", spec.Name)
	case env != nil && len(env.Id) != blobID:
		return core.Faultf(core.CodeBadInput, "an environment with an ID of %d bytes: %d are needed", len(env.Id), blobID)
	case env.GetSize() > maxEnvironment:
		return core.Faultf(core.CodeBadInput, "the environment is too big (%d bytes; limit %d)", env.Size, maxEnvironment)
	case len(spec.Avoid) > MaxAvoided:
		return core.Faultf(core.CodeBadInput, "a task can avoid at most %d members", MaxAvoided)
	}
	return nil
}

// HasAlternative reports whether a member that a task does not avoid is up, and may run it.
func HasAlternative(s *State, spec *wire.Spec) bool {
	for id, m := range serving(s.Directory(), spec) {
		avoided := slices.Contains(spec.Avoid, uint64(id))
		if !avoided && m.State == directory.Up && Objection(spec, m) == "" && Lacks(spec, m.Offer) == "" {
			return true
		}
	}
	return false
}
