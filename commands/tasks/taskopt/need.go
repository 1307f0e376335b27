package taskopt

import (
	"regexp"
	"strings"

	"hb/commands/call"
	"hb/commands/console"
	"hb/core/api"
	"hb/core/wire"
)

// readNeeds parses --need and --at-most.
func (o *Options) readNeeds(c *console.Console, spec *api.Spec) error {
	spec.Need, spec.AtMost = nil, nil
	for _, word := range splitNeeds(o.Need) {
		if word == wire.Memory+"=0" {
			c.Warn("--need mem=0 reserves no memory, and sets no limit", "in Slurm it means all memory of a machine; give an amount, like mem=16G")
		} else if !strings.HasSuffix(word, "=0") {
			spec.Need = append(spec.Need, word)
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

// splitNeeds splits the values of --need, and writes each amount of zero, like 0M or 0.0, as 0.
func splitNeeds(lists []string) (words []string) {
	for _, list := range lists {
		zero := regexp.MustCompile(`(?i)=0+(\.0+)?([KMGT]i?)?B?$`)
		for word := range strings.SplitSeq(list, ",") {
			words = append(words, zero.ReplaceAllString(strings.TrimSpace(word), "=0"))
		}
	}
	return words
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
