package call

import (
	"errors"
	"slices"

	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
)

// SelectMachines returns the IDs of the machines that the words of an expanded list select. It passes
// each word that is neither a pattern nor one of the machines to unknown.
func SelectMachines(words []string, all []api.Member, unknown func(word string) ([]string, error)) ([]string, error) {
	ids, err := hostlist.Select(words, machinesOf(all), func(word string) (ids []string, _ error) {
		for i := range all {
			m := &all[i]
			leads := word == "@leader" && m.Role == "leader"
			if word == m.Name || word == m.ID || leads {
				ids = append(ids, m.ID)
			}
		}
		if len(ids) == 0 {
			return unknown(word)
		}
		return ids, nil
	})
	if unmatched, ok := errors.AsType[hostlist.NoMatchError](err); ok {
		return nil, core.Faultf(core.CodeUnheard, "%v", err).WithHint("%s", UnknownHint(unmatched.Pattern, all))
	}
	return ids, err
}

// UnknownHint returns the hint for a word that names none of the machines.
func UnknownHint(word string, all []api.Member) string {
	present := slices.DeleteFunc(slices.Clone(all), func(m api.Member) bool { return m.Status == "left" })
	return hostlist.UnknownHint(word, machinesOf(present))
}

// MemberArg returns the first argument, which names one member, or "". Like --on, it may be the text
// of a file with comments.
func (c *Call) MemberArg() string {
	if parts := hostlist.Split(First(c.Words)); len(parts) == 1 && parts[0] != "" {
		return parts[0]
	}
	return First(c.Words)
}

// SelectListed returns the IDs of the machines that a value of --on selects. Unknown names select nothing.
func SelectListed(list string, all []api.Member) ([]string, error) {
	words, err := hostlist.Expand(list)
	if err != nil {
		return nil, err
	}
	return SelectMachines(words, all, IgnoreUnknown)
}

// MachinesOfPool returns the workers of a pool, or the members for "", without those that have left.
func MachinesOfPool(list *api.Members, pool string) []api.Member {
	return slices.DeleteFunc(slices.Clone(list.All()), func(m api.Member) bool { return m.Pool != pool || m.Status == "left" })
}

// IgnoreUnknown is the argument of SelectMachines by which an unknown name selects nothing.
func IgnoreUnknown(string) ([]string, error) { return nil, nil }

func machinesOf(all []api.Member) []hostlist.Machine {
	machines := make([]hostlist.Machine, len(all))
	for i := range all {
		machines[i] = hostlist.Machine{ID: all[i].ID, Name: all[i].Name}
		machines[i].Addr, _ = hostlist.ParseAddress(render.Text(all[i].Address)) // a worker has none
	}
	return machines
}

// ExpandArguments expands arguments that select machines, as hostlist.Expand does for --on.
func ExpandArguments(args []string) (words []string, _ error) {
	for _, arg := range args {
		listed, err := hostlist.Expand(arg)
		if err != nil {
			return nil, core.Faultf(core.CodeUnheard, "no member is named %.80q", arg).WithHint("%v", err)
		}
		words = append(words, listed...)
	}
	return words, nil
}
