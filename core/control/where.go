package control

import (
	"hb/core"
	"hb/core/text/hostlist"
)

// conditions parses the values of --where, and writes them as the ledger compares them.
func conditions(texts []string) (out []string, fault *core.Fault) {
	all, err := hostlist.ParseConditions(texts)
	if err != nil {
		return nil, core.Faultf(core.CodeUsage, "%v", err)
	}
	for _, c := range all {
		out = append(out, c.String())
	}
	return out, nil
}
