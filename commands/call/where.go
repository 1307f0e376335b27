package call

import (
	"fmt"
	"slices"

	"hb/core/api"
	"hb/core/client"
	"hb/core/text/hostlist"
)

// WarnOfConditions warns of conditions of --where that select more machines than they seem to.
func (c *Call) WarnOfConditions(cl *client.Client, where []string) {
	if c.Quiet {
		return
	}
	conditions, _ := hostlist.ParseConditions(where) // the request that follows reports an error
	for _, w := range conditions {
		switch {
		case w.Value == "" && !w.Differs && !w.Quoted:
			c.Warn(fmt.Sprintf("--where %s has no value, so it selects all machines without the tag %s", w, w.Tag),
				fmt.Sprintf(`if you mean that, type --where '%s""'`, w))
		case w.Value != "" && w.Differs:
			c.warnOfUnknownTag(cl, w)
		}
	}
}

// warnOfUnknownTag warns of a TAG!=VALUE that excludes nobody because no member has the tag.
func (c *Call) warnOfUnknownTag(cl *client.Client, w hostlist.Condition) {
	list, err := Ask(c, cl.Members)
	if err != nil || slices.ContainsFunc(list.All(), func(m api.Member) bool { return m.Tags[w.Tag] != "" }) {
		return
	}
	hint := "hb members shows the tags"
	if HasMember(list, w.Value) {
		hint = fmt.Sprintf("to leave a machine out by name, select '!%s', as in hb exec --on '!%[1]s'", w.Value)
	}
	c.Warn(fmt.Sprintf("--where %s excludes no member, because none has the tag %s", w, w.Tag), hint)
}
