package call

import (
	"errors"
	"slices"

	"hb/core"
	"hb/core/api"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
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
	if errors.As(err, new(hostlist.NoMatchError)) {
		return nil, core.Faultf(core.CodeUnheard, "%v", err).WithHint("hb members lists them")
	}
	return ids, err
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
	}
	return machines
}

// ExpandArguments expands arguments that select machines, as hostlist.Expand does for --on.
//
// An argument that matches a machine as a pattern of the shell stays one, because scripts rely on that.
// So web[12] may be web1 and web2 here, while it is web12 for --on. If the two readings select different
// machines, ExpandArguments warns.
func (c *Call) ExpandArguments(args []string, all []api.Member) (words []string, _ error) {
	for _, arg := range args {
		listed, err := hostlist.Expand(arg)
		matched, _ := hostlist.Match(arg, machinesOf(all))
		if len(matched) == 0 || !hostlist.IsPattern(arg) {
			if err != nil {
				return nil, core.Faultf(core.CodeUnheard, "no member is named %.80q", arg).WithHint("%v", err)
			}
			words = append(words, listed...)
			continue
		}
		words = append(words, arg)
		if err != nil {
			continue
		}
		ranged, _ := SelectMachines(listed, all, IgnoreUnknown)
		slices.Sort(ranged)
		slices.Sort(matched)
		if len(ranged) > 0 && !slices.Equal(ranged, matched) {
			c.Warn("the brackets of "+arg+" match one character here, but --on reads them as numbers",
				"to see what --on selects: "+shellwords.Join("hb", "exec", "--dry-run", "--on", arg, "--", "true"))
		}
	}
	return words, nil
}
