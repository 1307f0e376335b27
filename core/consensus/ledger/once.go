package ledger

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// OnceBy names the member whose word it is that a task runs at most once, though nobody has
// asked for that ([node] run_once in its hb.toml); empty: there is none. It holds for the
// whole cluster, but not against whoever calls the task idempotent: by --rerun, by a number
// of retries, or in the definition of a task. Without a spec it is an ordinary command.
func (s *State) OnceBy(spec *wire.Spec) string {
	if spec.GetOnce() || spec.GetRerun() || spec.GetRetries() > 0 {
		return ""
	}
	by := ""
	for _, id := range s.directory.MemberIDs() {
		m := s.directory.Find(id)
		if m.State == directory.Left {
			continue
		}
		if m.Offer.GetRunOnce() && by == "" {
			by = m.Row.Name
		}
		for _, d := range m.Offer.GetTasks() {
			if d.Idempotent && spec.GetPool() == "" && len(spec.GetArgv()) == 0 && d.Name == spec.GetName() {
				return ""
			}
		}
	}
	return cmp.Or(by, onceBy(s.Directory(), spec))
}

// AtMostOnce is a spec as it is run: without a second time, where a member says so.
func (s *State) AtMostOnce(spec *wire.Spec) *wire.Spec {
	if s.OnceBy(spec) == "" {
		return spec
	}
	spec = proto.CloneOf(spec)
	spec.Once = true
	return spec
}
