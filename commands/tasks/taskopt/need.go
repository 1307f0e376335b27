package taskopt

import (
	"strings"

	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/core/api"
	"hb/core/wire"
)

// NeedFlags say what a task takes of its member, and with how many of its like it runs.
func NeedFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "need", Usage: "reserve `NAME=AMOUNT` on the member that runs it, like gpu=1,mem=16G,cpus=4, and wait until one has that free"},
		&cli.StringSliceFlag{Name: "at-most", Usage: "run at most N tasks with this KEY at once in the cluster: `KEY=N`, like db=5; may be repeated, or a list"},
	}
}

// readNeeds parses --need and --at-most.
func (o *Options) readNeeds(spec *api.Spec) error {
	for _, list := range o.Need {
		for word := range strings.SplitSeq(list, ",") {
			spec.Need = append(spec.Need, strings.TrimSpace(word))
		}
	}
	for _, list := range o.AtMost {
		spec.AtMost = append(spec.AtMost, keyLimits(list)...)
	}
	if _, err := wire.ParseAmounts(spec.Need); err != nil {
		return call.Usagef("--need %v", err)
	}
	if _, err := api.ParseAtMost(spec.AtMost); err != nil {
		return call.Usagef("--at-most %v", err)
	}
	return nil
}

// keyLimits splits a list like db=5,net=2. A key may have a comma itself, as in a,b=5.
func keyLimits(list string) []string {
	limits := strings.Split(list, ",")
	for i, word := range limits {
		limits[i] = strings.TrimSpace(word)
		if _, err := api.ParseAtMost(limits[i : i+1]); err != nil {
			return []string{list}
		}
	}
	return limits
}
