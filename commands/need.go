package commands

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"hb/core/api"
	"hb/core/wire"
)

// needFlags say what a task takes of its member, and with how many of its like it runs.
func needFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "need", Usage: "reserve `NAME=AMOUNT` on the member that runs it, like gpu=1,mem=16G,cpus=4, and wait until one has that free"},
		&cli.StringSliceFlag{Name: "at-most", Usage: "run at most N tasks with this KEY at once in the cluster: `KEY=N`, like db=5; may be repeated, or a list"},
	}
}

// readNeeds reads the flags, and says at once what makes no sense.
func (o *taskOptions) readNeeds(spec *api.Spec) error {
	for _, list := range o.Need {
		for word := range strings.SplitSeq(list, ",") {
			spec.Need = append(spec.Need, strings.TrimSpace(word))
		}
	}
	for _, list := range o.AtMost {
		spec.AtMost = append(spec.AtMost, keyLimits(list)...)
	}
	if _, err := wire.ParseAmounts(spec.Need); err != nil {
		return usage("--need %v", err)
	}
	if _, err := api.ParseAtMost(spec.AtMost); err != nil {
		return usage("--at-most %v", err)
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

// thingsText is what a member has, as 1/2 gpu: how much is taken and how much there is. Of
// what every member has only what is taken is worth a word.
func thingsText(things []api.Thing) string {
	var words []string
	for _, t := range things {
		everywhere := t.Name == wire.Memory || t.Name == wire.Processors
		if !everywhere || t.Taken > 0 {
			words = append(words, fmt.Sprintf("%s/%s %s", quantity(t.Name, t.Taken), quantity(t.Name, t.Amount), t.Name))
		}
	}
	return strings.Join(words, " ")
}

// quantity writes a number of the API for people: bytes as 16G.
func quantity(name string, n float64) string {
	if name == wire.Processors {
		n *= 1000
	}
	return (&wire.Amount{Name: name, Amount: uint64(n + 0.5)}).Quantity()
}
