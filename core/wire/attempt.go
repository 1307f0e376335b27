package wire

import "strings"

// Named reports whether a task has a name of its own, from --name or hb.toml, rather than that of
// its program.
func (s *Spec) Named() bool {
	return len(s.Argv) == 0 || s.Name != s.Argv[0][strings.LastIndexByte(s.Argv[0], '/')+1:]
}

// Hung reports whether an attempt was cut short because its start hung. r may be nil.
func (r *Result) Hung() bool { return r.GetUnstarted() && r.GetCancelled() }
