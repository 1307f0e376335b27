package combine

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core/wire"
)

// A coverage holds the fields that accepted commands have had.
type coverage map[protoreflect.FullName]bool

// add enters all fields that are set in m, or in a message within it.
func (c coverage) add(m protoreflect.Message) {
	m.Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		c[field.FullName()] = true
		switch {
		case field.Message() == nil || field.IsMap():
		case field.IsList():
			for i := range value.List().Len() {
				c.add(value.List().Get(i).Message())
			}
		default:
			c.add(value.Message())
		}
		return true
	})
}

// missing lists the commands of the log that were never accepted, and the fields of tasks and
// schedules that none of them had.
func (c coverage) missing() (names []string) {
	wanted := fieldsOf((&wire.Command{}).ProtoReflect().Descriptor(), false)
	wanted = append(wanted, fieldsOf((&wire.Submit{}).ProtoReflect().Descriptor(), true)...)
	wanted = append(wanted, fieldsOf((&wire.Fire{}).ProtoReflect().Descriptor(), true)...)
	for _, field := range fieldsOf((&wire.Schedule{}).ProtoReflect().Descriptor(), false) {
		if !slices.Contains(strings.Fields(scheduleState), string(field.Name())) {
			wanted = append(wanted, field)
		}
	}
	for _, field := range wanted {
		if !c[field] {
			names = append(names, string(field))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// scheduleState names the fields of a schedule that the ledger sets, and no command.
const scheduleState = `paused order set_nanos last_nanos task fired_nanos fired skipped ended by rewound_nanos earlier_rewinds
	watched_nanos succeeded_nanos overdue failing skipped_since runs missed_nanos incidents reports paused_nanos resumed_by busy_on busy_run failing_by_non_admin
	edited_by owed failing_on failed_order skipped_nanos skipped_why state`

// fieldsOf returns the fields of a message, and with deep those of all messages within it.
func fieldsOf(m protoreflect.MessageDescriptor, deep bool) (names []protoreflect.FullName) {
	for i := range m.Fields().Len() {
		field := m.Fields().Get(i)
		names = append(names, field.FullName())
		if deep && field.Message() != nil && !field.IsMap() {
			names = append(names, fieldsOf(field.Message(), true)...)
		}
	}
	return names
}

func TestCoverageNamesWhatWasNeverDrawn(t *testing.T) {
	c := coverage{}
	c.add(submitCommand(&wire.Submit{Spec: &wire.Spec{Turns: &wire.Turns{Reboot: true}}}).ProtoReflect())
	missing := strings.Join(c.missing(), " ") + " "
	for field, want := range map[string]bool{"Command.submit": false, "Turns.reboot": false, "Command.cancel": true, "Spec.urgent": true, "Turns.bare": true} {
		if got := strings.Contains(missing, "."+field+" "); got != want {
			t.Errorf("%s is listed as missing: %t, want %t", field, got, want)
		}
	}
}
