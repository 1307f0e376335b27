package host

import (
	"fmt"
	"maps"
	"slices"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/consensus/ledger"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/text/shellwords"
)

// A tagPlan says what a restore on a new machine does with the tags in the snapshot.
type tagPlan struct {
	name       string
	kept       map[string]string   // of the member with this machine's name
	overridden map[string]string   // of that member, too, but hb.toml has other values
	others     map[string][]string // if there is no such member: the names of all members, by their tags
}

// planTags must be called before the restore, which forgets the member that this machine replaces.
func planTags(c *call.Call, s *ledger.State) tagPlan {
	p := tagPlan{name: ownName(c, s, 0), kept: map[string]string{}, overridden: map[string]string{}, others: map[string][]string{}}
	var configured map[string]string
	if conf, err := c.LoadConfig(); err == nil {
		configured = conf.Node.Tags
	}
	for _, m := range s.Directory().Members() {
		switch {
		case m.State == directory.Left:
		case m.Row.Name == p.name:
			for key, value := range m.Row.Tags {
				if own, set := configured[key]; !set {
					p.kept[key] = value
				} else if own != value {
					p.overridden[key] = value
				}
			}
			p.others = nil
			return p
		case len(m.Row.Tags) > 0:
			words := tagWords(m.Row.Tags)
			p.others[words] = append(p.others[words], m.Row.Name)
		}
	}
	return p
}

// report names the tags that the machine has kept, and those that it lacks.
func (p tagPlan) report(c *call.Call) {
	const hint = "jobs with --where go by this machine's tags: set them under [node] in hb.toml before you start its node"
	if len(p.kept) > 0 {
		c.Console().Notef("hb: %s keeps its tags: %s", render.Safe(p.name), render.Safe(tagWords(p.kept)))
	}
	if len(p.overridden) > 0 {
		c.Warn(fmt.Sprintf("hb.toml has other values for these tags of %s: %s", p.name, tagWords(p.overridden)), hint)
	}
	if len(p.others) == 0 {
		return
	}
	for _, words := range slices.Sorted(maps.Keys(p.others)) {
		c.Console().Notef("hb: tags of %s: %s", render.Safe(hostlist.Some(p.others[words])), render.Safe(words))
	}
	c.Warn("this machine gets none of these tags, because the snapshot has no member named "+p.name, hint)
}

// tagWords returns tags as arguments of hb tag.
func tagWords(tags map[string]string) string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		words = append(words, key+"="+tags[key])
	}
	return shellwords.Join(words...)
}
