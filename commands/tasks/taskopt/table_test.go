package taskopt

import (
	"reflect"
	"slices"
	"testing"
)

func TestEveryFieldOfASpecHasARow(t *testing.T) {
	derived := map[string]string{ // fields that Job computes, and from what
		"Task": "a new ID", "Argv": "the command", "Args": "the command", "Escaped": "the command", "Place": "hb copy",
		"Name": "--name", "Array": "--array", "Items": "--each", "MaxFailures": "--max-failures", "At": "--at",
		"Stdin": "--stdin", "Input": "--stdin", "Files": "--send", "Fetch": "--fetch", "Umask": "--here",
		"Environment": "--all-env", "KeepOrder": "--keep-order", "Check": "--check", "Columns": "--colsep and --header",
	}
	o := new(Options)
	rows := o.rows()
	for field, value := range reflect.ValueOf(&o.Spec).Elem().Fields() {
		i := slices.IndexFunc(rows, func(opt option) bool { return reflect.ValueOf(opt.field).Pointer() == value.Addr().Pointer() })
		switch {
		case (i < 0) != (derived[field.Name] != ""):
			t.Errorf("api.Spec.%s needs either a row in table.go or an exception here", field.Name)
		case i < 0:
		case rows[i].shown.task == 0:
			t.Errorf("--%s has no place in hb task show", rows[i].name)
		case rows[i].in&Schedule != 0 && (rows[i].shown.schedule == 0 || rows[i].shown.file == 0):
			t.Errorf("--%s has no place in hb schedule show, or in a schedule's file", rows[i].name)
		}
	}
}

func TestRowsShareNoNameOrPlace(t *testing.T) {
	seen := map[[2]any]string{}
	for _, opt := range new(Options).rows() {
		for column, value := range []any{opt.name, opt.shown.task, opt.shown.schedule, opt.shown.file} {
			key := [2]any{column, value}
			if other := seen[key]; other != "" && value != 0 {
				t.Errorf("--%s and --%s share %v", other, opt.name, value)
			}
			seen[key] = opt.name
		}
	}
}
