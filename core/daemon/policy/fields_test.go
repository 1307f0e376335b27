package policy

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core"
	"hb/core/config"
	"hb/core/consensus/ledger"
	"hb/core/wire"
)

func specFields() (list []protoreflect.FieldDescriptor) {
	fields := (&wire.Spec{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		list = append(list, fields.Get(i))
	}
	return list
}

func TestEveryFieldOfASpecIsInTheTable(t *testing.T) {
	for _, field := range specFields() {
		rule := ruleFor(field.Name())
		if rule.accept == 0 {
			t.Errorf("no kind of task accepts the field %s: add it to ruleFor", field.Name())
		}
		if rule.accept&rule.ignore != 0 {
			t.Errorf("a kind of task both accepts and ignores the field %s", field.Name())
		}
	}
}

func TestOnlyACommandGetsTheVariablesAndDirectoryOfItsSubmitter(t *testing.T) {
	c := config.Config{Tasks: backup()}
	c.Copy.Into = []string{"/srv"}
	c.Node.Reboot = []string{"reboot"}
	p := New(&Options{Dev: true, Config: c}, func(bool, string) {})
	for _, test := range []struct {
		plain      *wire.Spec
		runs, gets bool
	}{
		{&wire.Spec{Argv: []string{"true"}}, true, true},
		{&wire.Spec{Place: &wire.Place{To: "/srv/x"}, Files: &wire.Blob{}}, true, false},
		{&wire.Spec{Name: "say"}, false, false},
		{&wire.Spec{Turns: &wire.Turns{Reboot: true}}, false, false},
	} {
		if _, _, err := ordered(&p, test.plain); err != nil {
			t.Fatalf("%v: %v", test.plain, err)
		}
		for _, extra := range []*wire.Spec{{Env: []string{"PATH=/tmp"}}, {Cwd: "/tmp"}} {
			spec := proto.CloneOf(test.plain)
			proto.Merge(spec, extra)
			exec, _, err := ordered(&p, spec)
			runs := err == nil
			gets := runs && (exec.Cwd != "" || len(WithoutIgnored(spec).Env) > 0)
			if runs != test.runs || gets != test.gets {
				t.Errorf("%v: runs = %v (%v), gets them = %v; want %v and %v", spec, runs, err, gets, test.runs, test.gets)
			}
		}
	}
	if _, _, err := ordered(&p, &wire.Spec{Place: &wire.Place{To: "/srv/x"}}); err == nil {
		t.Error("a copy without files may run")
	}
}

// richSpec returns a command with the options that would matter if another task inherited them.
func richSpec() *wire.Spec {
	blob := &wire.Blob{Id: make([]byte, 32), Size: 1}
	return &wire.Spec{
		Name: "x", Argv: []string{"x"}, Env: []string{"A=b"}, Cwd: "/tmp", Here: true, Umask: 0o77, Stdin: []byte("x"),
		Files: blob, Input: blob, Environment: blob, Signal: "HUP", GraceNanos: 1, TimeLimitNanos: 1, Urgent: true,
		By: "root", Admin: true, User: "ann", All: true, Parallel: 1, OnFailure: "alert now",
	}
}

func TestTheStepsOfARollingRunHaveOnlyTheirFields(t *testing.T) {
	for _, named := range []bool{false, true} {
		spec := richSpec()
		spec.Turns = &wire.Turns{Reboot: true, Check: []string{"check", "now"}, Named: named}
		for i, k := range []kind{commandKind, rebootKind, checkKind} {
			step := ledger.StepSpec(&wire.Task{N: uint32(i + 1), Spec: spec})
			refused := slices.Concat(refusedFields(step, k), refusedFields(step, kindOf(step)))
			if len(refused) > 0 {
				t.Errorf("the step %v has %q", step, refused)
			}
		}
	}
}

func TestAHookHasOnlyItsFields(t *testing.T) {
	id := core.TaskID{1}
	spec := richSpec()
	spec.Where = []string{"matches=nobody"}
	state := ledger.New(core.ClusterID{1}, "test")
	outcomes := state.Apply(1, &wire.Entry{Commands: []*wire.Command{
		{Body: &wire.Command_MemberUp{MemberUp: &wire.MemberUp{Rows: []*wire.Row{{Id: 1, Name: "a", Instance: 1, Features: uint32(core.FeaturesNow)}}}}},
		{Body: &wire.Command_RaiseFeatures{RaiseFeatures: &wire.RaiseFeatures{To: uint32(core.FeaturesNow)}}},
		{Admin: true, Body: &wire.Command_Submit{Submit: &wire.Submit{Task: id[:], Spec: spec}}},
	}})
	hook, ok := state.Task(ledger.FollowUpID(id))
	if !ok {
		t.Fatalf("there is no hook: %v", outcomes[2].Verdict)
	}
	refused := slices.Concat(refusedFields(hook.Spec, hookKind), refusedFields(hook.Spec, kindOf(hook.Spec)))
	if len(refused) > 0 {
		t.Errorf("the hook %v has %q", hook.Spec, refused)
	}
}
