package maintain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core/api"
	"hb/core/config"
)

// TagCommand returns the command hb tag.
func TagCommand() *cli.Command {
	return &cli.Command{
		Name:      "tag",
		Usage:     "show or change the tags of this node",
		ArgsUsage: "[K=V|K-...]",
		Description: `Changes the tags of this node, and then prints all its tags, one per line. An
argument K=V sets the tag K, and an argument K- removes it. Without arguments hb
tag only prints the tags. The change is in effect when the command returns.

Tags let tasks choose members (hb submit --where disk=big). Changes that you
make with hb tag survive restarts, and override the tags from hb.toml and from
hb node --tag. K- can even remove a tag that hb.toml sets. To let hb.toml
control a tag again, use hb tag to give the tag the value that it has in
hb.toml.

Examples:

    hb tag disk=big old-`,
		Action: call.PlainAction(-1, runTag),
	}
}

func runTag(c *call.Call) error {
	if len(c.Words) > 0 {
		if err := c.WithNode(c.TakeName); err != nil {
			return err
		}
	}
	set, drop := map[string]string{}, []string{}
	for _, word := range c.Words {
		if k, is := strings.CutSuffix(word, "-"); is && !strings.Contains(word, "=") {
			if k == "" {
				return call.Usagef("%q: must be K=V or K-, like disk=big", word)
			}
			drop = append(drop, k)
			continue
		}
		if problem := config.CheckTag(word); problem != "" {
			return call.Usagef("%s: must be K=V or K-, like disk=big", problem)
		}
		k, v, _ := strings.Cut(word, "=")
		if old, twice := set[k]; twice && old != v {
			return call.Usagef("%s is given two values: %q and %q", k, old, v)
		}
		set[k] = v
	}
	for _, k := range drop {
		if _, both := set[k]; both {
			return call.Usagef("%s is both set and removed", k)
		}
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	tags := &api.Tags{Schema: "hb.tags/1"}
	if len(c.Words) > 0 {
		tags, err = cl.SetTags(ctx, set, drop)
	} else {
		var list *api.Members
		if list, err = cl.Members(ctx); err == nil {
			self := slices.IndexFunc(list.Members, func(m api.Member) bool { return m.Self })
			tags.Tags = list.Members[self].Tags
		}
	}
	if err != nil {
		return err
	}
	if c.IsJSON() {
		return render.JSON(c.Stdout, tags)
	}
	for _, k := range slices.Sorted(maps.Keys(tags.Tags)) {
		if _, err := fmt.Fprintln(c.Stdout, render.Safe(k+"="+tags.Tags[k])); err != nil {
			return err
		}
	}
	return nil
}
