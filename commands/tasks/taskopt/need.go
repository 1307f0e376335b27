package taskopt

import (
	"strings"

	"hb/commands/call"
	"hb/core/api"
	"hb/core/wire"
)

// readNeeds parses --need and --at-most.
func (o *Options) readNeeds(spec *api.Spec) error {
	spec.Need, spec.AtMost = nil, nil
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
