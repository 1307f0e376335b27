package ledger

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/text/hostlist"
	"hb/core/wire"
)

// This file works out, from a member's offer, the limits that a task has there: its grace period,
// its time, its memory and its processors.

const (
	// DefaultGrace is the time between SIGTERM and SIGKILL for a task that has none of its own.
	DefaultGrace = 5 * time.Second
	// usualMaxGrace stands in for the max_grace of a machine that does not tell it.
	usualMaxGrace = 10 * time.Minute
	// longestGrace is the most that hb.toml accepts. A worker could offer more.
	longestGrace = 24 * time.Hour
)

// maxGrace returns the longest grace period that an offer allows a task, or 0 if it does not say.
func maxGrace(spec *wire.Spec, o *wire.Offer) time.Duration {
	most := time.Duration(o.GetMaxGraceNanos())
	if most <= 0 {
		return 0
	}
	if d := DefinitionOf(spec, o); d != nil {
		most = DefaultGrace
		if d.GraceNanos > 0 {
			most = time.Duration(d.GraceNanos)
		}
	}
	return min(most, longestGrace)
}

// GraceOf returns the grace period of a task's open attempt, on the member with the given offer.
// It returns 0 if neither the task nor its definition has one.
func GraceOf(t *wire.Task, o *wire.Offer) time.Duration {
	spec := StepSpec(t)
	asked := time.Duration(spec.GraceNanos)
	switch allowed := OpenAttempt(t).GetGraceNanos(); {
	case allowed > 0:
		return time.Duration(allowed)
	case asked > 0 && maxGrace(spec, o) == 0:
		return min(asked, usualMaxGrace)
	case asked > 0:
		return min(asked, longestGrace)
	}
	return min(max(0, time.Duration(DefinitionOf(spec, o).GetGraceNanos())), longestGrace)
}

// TimeLimitOn returns the time limit of a task on the member with the given offer, or 0 for none.
func TimeLimitOn(spec *wire.Spec, o *wire.Offer) time.Duration {
	limit := spec.TimeLimitNanos
	if own := DefinitionOf(spec, o).GetTimeLimitNanos(); own > 0 && (limit == 0 || own < limit) {
		limit = own
	}
	return time.Duration(limit)
}

// shortenedOn returns the grace period and the time limit that an offer allows a task. Each is 0
// unless it is less than the task asks for.
func shortenedOn(spec *wire.Spec, o *wire.Offer) (grace, limit time.Duration) {
	if most := maxGrace(spec, o); most < time.Duration(spec.GraceNanos) {
		grace = most
	}
	if most := TimeLimitOn(spec, o); most < time.Duration(spec.TimeLimitNanos) {
		limit = most
	}
	return grace, limit
}

// loweredNeeds returns the limits of a task's definition that are below what the task asks for.
func loweredNeeds(spec *wire.Spec, o *wire.Offer) (limits []*wire.Amount) {
	d := DefinitionOf(spec, o)
	for _, need := range spec.Need {
		var limit uint64
		switch need.Name {
		case wire.Memory:
			limit = d.GetMemoryBytes()
		case wire.Processors:
			limit = 10 * uint64(d.GetCpuPercent()) // in thousandths
		}
		if limit > 0 && limit < need.Amount {
			limits = append(limits, amount(need.Name, limit))
		}
	}
	return limits
}

// recordLimits notes in a task's new attempt what its member shortens. Offers have no limits
// below core.FeaturesCheckpoints.
func recordLimits(t *wire.Task, o *wire.Offer) {
	if t.Spec.GraceNanos == 0 && t.Spec.TimeLimitNanos == 0 && len(t.Spec.Need) == 0 {
		return
	}
	spec := StepSpec(t)
	grace, limit := shortenedOn(spec, o)
	a := OpenAttempt(t)
	a.GraceNanos, a.TimeLimitNanos = int64(grace), int64(limit)
	a.Limits = loweredNeeds(spec, o)
}

// Shortened returns a sentence for each option of a task that members which may run it would shorten.
func Shortened(s *State, spec *wire.Spec) []string {
	named := len(spec.Argv) == 0
	if spec.GraceNanos == 0 && (!named || spec.TimeLimitNanos == 0 && len(spec.Need) == 0) {
		return nil
	}
	graces, limits := map[time.Duration][]string{}, map[time.Duration][]string{}
	memory, cpus := map[uint64][]string{}, map[uint64][]string{}
	for _, m := range serving(s.Directory(), spec) {
		if m.State == directory.Left || !MeantFor(spec, m.Row) || Unfit(spec, m.Offer) != "" {
			continue
		}
		grace, limit := shortenedOn(spec, m.Offer)
		graces[grace] = append(graces[grace], m.Row.Name)
		limits[limit] = append(limits[limit], m.Row.Name)
		lowered := loweredNeeds(spec, m.Offer)
		bytes, thousandths := amountOf(lowered, wire.Memory), amountOf(lowered, wire.Processors)
		memory[bytes] = append(memory[bytes], m.Row.Name)
		cpus[thousandths] = append(cpus[thousandths], m.Row.Name)
	}
	section := " under [tasks." + spec.Name + "]"
	graceKey := "max_grace under [node]"
	if named {
		graceKey = "grace" + section
	}
	formatMemory := func(n uint64) string { return amount(wire.Memory, n).Quantity() }
	formatCPUs := func(n uint64) string { return amount(wire.Processors, n).Quantity() }
	return slices.Concat(
		describeShortened("--grace", graceKey, graces, core.FormatDuration),
		describeShortened("--time-limit", "time_limit"+section, limits, core.FormatDuration),
		describeShortened("--need mem", "memory"+section, memory, formatMemory),
		describeShortened("--need cpus", "cpu"+section, cpus, formatCPUs),
	)
}

// describeShortened describes the few shortest values to which members cut an option.
func describeShortened[T time.Duration | uint64](flag, key string, members map[T][]string, format func(T) string) (sentences []string) {
	delete(members, 0)
	values := slices.Sorted(maps.Keys(members))
	for _, value := range values[:min(len(values), maxDescribed)] {
		slices.Sort(members[value])
		sentences = append(sentences, fmt.Sprintf("%s is limited to %s on %s, by %s in hb.toml",
			flag, format(value), hostlist.Some(members[value]), key))
	}
	return sentences
}

// withoutLimits returns definitions as members below core.FeaturesCheckpoints know them.
func withoutLimits(tasks []*wire.Definition) []*wire.Definition {
	tasks = slices.Clone(tasks)
	for i, d := range tasks {
		if d.GraceNanos != 0 || d.TimeLimitNanos != 0 || d.MemoryBytes != 0 || d.CpuPercent != 0 {
			tasks[i] = proto.CloneOf(d)
			tasks[i].GraceNanos, tasks[i].TimeLimitNanos = 0, 0
			tasks[i].MemoryBytes, tasks[i].CpuPercent = 0, 0
		}
	}
	return tasks
}
