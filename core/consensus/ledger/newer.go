package ledger

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core"
	"hb/core/wire"
)

// Workers do not hold back the cluster's feature level, and a worker refuses a grant with a field
// that it does not know. So the leader either leaves such a field out, or waits for a newer worker.

// A newerOption is a field of wire.Spec that the first workers did not know.
type newerOption struct {
	field protoreflect.Name
	since core.Features
	// objection says why an older worker does not get the task. It is empty if only the leader
	// obeys the option.
	objection string
	// logged is set if the log also leaves that worker out of a task for all machines. A release
	// fixes both this and the text.
	logged bool
}

// newerOptions is the table of those fields.
func newerOptions() [8]newerOption {
	return [...]newerOption{
		{"exec", core.FeaturesExec, tooOldForExec, true},
		{"user", core.FeaturesUser, tooOld, true},
		{"signal", core.FeaturesCheckpoints, "needs hb 0.7 for --signal", true},
		{"environment", core.FeaturesCheckpoints, "needs hb 0.7 for --all-env", true},
		{"replicate", core.FeaturesResultCopies, "needs hb 0.7 for --replicate", false},
		{field: "retry_delay_nanos", since: core.FeaturesDelays},
		{field: "avoid", since: core.FeaturesCheckpoints},
		{field: "closed", since: core.FeaturesUser},
	}
}

// unknownIn returns the option's field if a spec has it and a machine does not know it, and otherwise nil.
func (n newerOption) unknownIn(spec *wire.Spec, row *wire.Row) protoreflect.FieldDescriptor {
	if row.GetFeatures() >= uint32(n.since) {
		return nil
	}
	m := spec.ProtoReflect()
	if field := m.Descriptor().Fields().ByName(n.field); m.Has(field) {
		return field
	}
	return nil
}

// Outdated returns why a machine's hb is too old for an option of a task, or "".
func Outdated(spec *wire.Spec, row *wire.Row) string { return outdated(spec, row, false) }

func outdated(spec *wire.Spec, row *wire.Row, onlyLogged bool) string {
	if row.Features >= uint32(core.FeaturesNow) {
		return ""
	}
	for _, option := range newerOptions() {
		counts := option.objection != "" && (option.logged || !onlyLogged)
		if counts && option.unknownIn(spec, row) != nil {
			return option.objection
		}
	}
	return ""
}

// SpecFor returns a spec without what a worker need not obey, and would refuse. It does not change spec.
func SpecFor(spec *wire.Spec, row *wire.Row) *wire.Spec {
	if row.GetPool() == "" || row.Features >= uint32(core.FeaturesNow) {
		return spec
	}
	spec = proto.CloneOf(spec)
	for _, option := range newerOptions() {
		if field := option.unknownIn(spec, row); field != nil && option.objection == "" {
			spec.ProtoReflect().Clear(field)
		}
	}
	if spec.Named() && row.Features < uint32(core.FeaturesAlertAccounts) {
		spec.Env = slices.DeleteFunc(spec.Env, func(kv string) bool { return strings.HasPrefix(kv, EnvEventNodes+"=") })
	}
	return spec
}
