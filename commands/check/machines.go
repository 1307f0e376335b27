package check

import "hb/core/text/hostlist"

// replicasFigure counts the state machines that have a warning. It is absent from a cluster
// without state machines.
func (v *Facts) replicasFigure() []figure {
	if len(v.status.StateMachines) == 0 {
		return nil
	}
	f := figure{Name: "replicas", what: "no state machine has a warning", help: "State machines that fail or are near a limit."}
	var others []string
	for _, m := range v.status.StateMachines {
		if m.Warning == "" {
			continue
		}
		if f.Value++; f.Value == 1 {
			f.what = "state machine " + m.Name + ": " + m.Warning
		} else {
			others = append(others, m.Name)
		}
	}
	if len(others) > 0 {
		f.what += "; hb status also warns of " + hostlist.Some(others)
	}
	return []figure{f}
}
