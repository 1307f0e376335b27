package cluster

import (
	"slices"
	"strings"

	"hb/commands/call"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// selectsSome reports whether the arguments or flags narrow the list of members.
func selectsSome(c *call.Call) bool {
	return len(c.Words) > 0 || slices.ContainsFunc([]string{"status", "tag", "where"}, c.IsSet)
}

// checkConditions checks --tag and --where, and warns of those that do not select what they seem to.
func checkConditions(c *call.Call) error {
	if err := call.CheckTags(c, "tag"); err != nil {
		return err
	}
	for _, word := range c.StringSlice("tag") {
		if key, _, _ := strings.Cut(word, "="); strings.HasSuffix(key, "!") {
			c.Warn("--tag "+word+" matches no member, because --tag knows no !=", shellwords.Join("hb", "members", "--where", word))
		}
	}
	return call.CheckWhere(c.StringSlice("where"))
}

// checkSelection returns an error if the arguments or the values of --where are ambiguous.
func checkSelection(c *call.Call, cl *client.Client) error {
	return c.CheckSelection(cl, strings.Join(c.Words, ","), c.StringSlice("where"))
}

// namedMembers returns the IDs of the machines that the arguments select.
func namedMembers(c *call.Call, list *api.Members) ([]string, error) {
	all := list.All()
	if wantsPending(c) {
		all = slices.Concat(all, list.Pending)
	}
	words, err := call.ExpandArguments(c.Words)
	if err != nil {
		return nil, err
	}
	if c.Bool("watch") {
		return watchedMembers(words, all)
	}
	has := func(some []api.Member, word string) bool { return call.HasMember(&api.Members{Members: some}, word) }
	for _, word := range words {
		if hidesWorkers(c) && has(list.Workers, word) && !has(list.Members, word) {
			return nil, core.Faultf(core.CodeUnheard, "%s is a worker", word).WithHint("add --workers")
		}
	}
	return call.SelectMachines(words, all, func(word string) ([]string, error) {
		fault := core.Faultf(core.CodeUnheard, "no member is named %.80q", word)
		if has(list.Pending, word) {
			return nil, fault.WithHint("it was let in, but has not started: hb members --status pending")
		}
		return nil, fault.WithHint("%s", call.UnknownHint(word, all))
	})
}

// watchedMembers is call.SelectMachines for words whose machines may join later.
func watchedMembers(words []string, all []api.Member) ([]string, error) {
	for i, word := range words {
		pattern := strings.TrimPrefix(word, "!")
		if _, err := call.SelectMachines([]string{pattern}, all, call.IgnoreUnknown); err != nil {
			words[i] = strings.TrimSuffix(word, pattern) // unlike a pattern, the empty name may select nothing
		}
	}
	return call.SelectMachines(words, all, call.IgnoreUnknown)
}

// filterMembers removes the members that the arguments and flags do not select.
func filterMembers(c *call.Call, list *api.Members) (err error) {
	var named []string
	if len(c.Words) > 0 {
		if named, err = namedMembers(c, list); err != nil {
			return err
		}
	}
	where, _ := hostlist.ParseConditions(c.StringSlice("where")) // checkConditions has accepted them
	list.Members = list.All()
	list.Workers = nil
	if wantsPending(c) {
		list.Members = append(list.Members, list.Pending...)
	}
	if selectsSome(c) {
		list.Pending = nil
	}
	list.Members = slices.DeleteFunc(list.Members, func(m api.Member) bool {
		status := shownStatus(c, m)
		switch {
		case status == "",
			m.Pool != "" && !m.Self && hidesWorkers(c),
			m.Pool == "" && c.Bool("workers"),
			len(c.Words) > 0 && !slices.Contains(named, m.ID),
			c.IsSet("status") && !hasStatus(m, status, c.List("status")),
			!hasTags(m.Tags, c.StringSlice("tag")):
			return true
		}
		return slices.ContainsFunc(where, func(w hostlist.Condition) bool { return !w.Matches(m.Tags) })
	})
	return nil
}

// hasStatus reports whether a member, which is shown with status, has one of the wanted ones.
func hasStatus(m api.Member, status string, wanted []string) bool {
	return slices.Contains(wanted, status) || isDrained(m) && slices.Contains(wanted, "drained")
}

// isDrained reports whether a member is drained and has not left.
func isDrained(m api.Member) bool { return m.Drained && m.Status != "left" }

// hasTags reports whether tags has each K=V of wanted.
func hasTags(tags map[string]string, wanted []string) bool {
	for _, word := range wanted {
		key, want, _ := strings.Cut(word, "=")
		if value, ok := tags[key]; !ok || value != want {
			return false
		}
	}
	return true
}
