package sim

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"hb/core"
	"hb/core/node"
	"hb/core/node/locks"
	"hb/core/node/replicas"
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/node/values"
	"hb/core/wire"
)

// releasedLevel is the feature level of the release bf44150.
const releasedLevel core.Features = 4

// releasedSchema is what the programs of a release know of a message; they stop at
// a log entry that says more.
func releasedSchema(t *testing.T, release string, message protoreflect.Name) protoreflect.MessageDescriptor {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../testdata/released", release, "schema"))
	if err != nil {
		t.Fatal(err)
	}
	said := &descriptorpb.FileDescriptorProto{}
	if err := proto.Unmarshal(text, said); err != nil {
		t.Fatal(err)
	}
	file, err := protodesc.NewFile(said, protoregistry.GlobalFiles)
	if err != nil {
		t.Fatal(err)
	}
	return file.Messages().ByName(message)
}

// strange names the fields of a message, and of those in it, that its schema does not know.
func strange(m protoreflect.Message) (fields []string) {
	if len(m.GetUnknown()) > 0 {
		fields = append(fields, string(m.Descriptor().Name()))
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := range v.List().Len() {
				fields = append(fields, strange(v.List().Get(i).Message())...)
			}
		default:
			fields = append(fields, strange(v.Message())...)
		}
		return true
	})
	return fields
}

var needed = []*wire.Amount{{Name: "mem", Amount: 1 << 20}}

// newSpecs has a task for each field of a spec that the last release does not know.
func newSpecs() map[protoreflect.Name]*wire.Spec {
	blob, id := &wire.Blob{Id: make([]byte, 32), Size: 1}, make([]byte, 16)
	id[0] = 1
	return map[protoreflect.Name]*wire.Spec{
		"escaped":           {Escaped: true},
		"files":             {Files: blob},
		"input":             {Input: blob},
		"place":             {Files: blob, Place: &wire.Place{To: "/etc/motd"}},
		"after":             {After: [][]byte{id}},
		"after_ended":       {AfterEnded: [][]byte{id}},
		"at_nanos":          {AtNanos: 1 << 62},
		"need":              {Need: needed},
		"at_most":           {AtMost: []*wire.Amount{{Name: "db", Amount: 1}}},
		"items":             {Array: 1, Items: blob},
		"among":             {All: true, Among: []uint64{7}},
		"turns":             {All: true, Turns: &wire.Turns{}},
		"pool":              {Pool: "spot"},
		"here":              {Here: true},
		"umask":             {Umask: 2},
		"grace_nanos":       {GraceNanos: 1},
		"exec":              {Exec: true},
		"urgent":            {Urgent: true},
		"signal":            {Signal: "USR1"},
		"environment":       {Environment: blob},
		"user":              {User: "root"},
		"closed":            {Closed: true},
		"retry_delay_nanos": {RetryDelayNanos: 1},
		"replicate":         {Replicate: true},
		"repetition":        {Repetition: true},
	}
}

// unsaid are fields without which a task does the same: they are left out.
var unsaid = map[protoreflect.Name]*wire.Spec{
	"by": {By: "alice@web1"}, "rerun": {Rerun: true},
	"admin": {Admin: true}, "groups": {Groups: []string{"ops"}}, "owners_only": {OwnersOnly: true},
	"fetch":    {Fetch: &wire.FetchPlan{}},
	"avoid":    {Avoid: []uint64{7}},
	"required": {Required: []uint64{7}},

	"line_sizes":   {LineSizes: &wire.LineSizes{Common: 1}},
	"line_weights": {LineWeights: []byte{1}},
	"no_truncate":  {NoTruncate: true},
}

// While a member runs the last release, the cluster takes nothing that this one could not
// apply: each wish is refused in words, or is carried out as that release does it. No member
// ever stops for what it cannot read.
func TestAClusterWithAReleasedMemberTakesOnlyWhatThatCanApply(t *testing.T) {
	w := New(Options{Seed: 11, Nodes: 3})
	t.Cleanup(w.Close)
	for i := range w.hosts {
		w.Install(i, releasedLevel)
	}
	w.Start(3)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 3}, node.Condition{Kind: "voters", N: 3})
	w.Configure(0, &wire.Offer{Free: true, RunOnce: true, Reboots: true, Has: needed, Tasks: []*wire.Definition{{Name: "backup", Idempotent: true, Need: needed}}})
	for i := range 2 {
		upgrade(t, w, i, core.FeaturesNow)
	}
	until(t, w, 10*time.Second, func() bool {
		v := level(t, w, 0)
		return v.Cluster == releasedLevel && strings.Join(v.Holding, ",") == "n3 (hb sim)"
	})

	specs, known := newSpecs(), releasedSchema(t, "bf44150", "Spec").Fields()
	for fields, i := (&wire.Spec{}).ProtoReflect().Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if name := fields.Get(i).Name(); known.ByName(name) == nil && specs[name] == nil && unsaid[name] == nil {
			t.Errorf("Spec.%s is newer than the last release: say here what it asks for", name)
		}
	}
	requests := map[string]node.Request{
		"a state machine":               replicas.Change{Command: &wire.ChangeStateMachine{Name: "a"}},
		"a value":                       values.Set{Command: &wire.SetValue{Key: "a", Value: []byte("b")}},
		"a schedule for some events":    scheduled(&wire.Schedule{Event: "agreed-down:overdue"}),
		"a schedule for a value":        scheduled(&wire.Schedule{Event: "set:a"}),
		"a schedule made good for long": scheduled(&wire.Schedule{Cron: "@daily", WithinNanos: int64(time.Hour)}),
		"many schedules at once":        tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_ChangeSchedules{ChangeSchedules: &wire.ChangeSchedules{Drop: []string{"a"}}}}},
		"a schedule of a group":         scheduled(&wire.Schedule{Cron: "@daily", Group: "g"}),
		"a schedule with an origin":     scheduled(&wire.Schedule{Cron: "@daily", Origin: "n1"}),
	}
	for _, name := range slices.Sorted(maps.Keys(specs)) {
		requests["a task with "+string(name)] = tasks.Submit{Task: w.mintTask(), Spec: runnable(specs[name])}
	}
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		refusedAsUnknown(t, w, name, requests[name])
	}
	for _, name := range slices.Sorted(maps.Keys(unsaid)) {
		answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: w.mintTask(), Spec: runnable(unsaid[name])}))
	}
	short := w.Ask(1, locks.Hold{Name: "a", Session: [16]byte{1}, Lease: 3 * time.Second})
	pass(t, w, 5*time.Second)
	w.leave(short)

	command := releasedSchema(t, "bf44150", "Command")
	log := w.Ask(0, status.FollowLog{})
	until(t, w, 10*time.Second, func() bool { return log.Done })
	looked := 0
	for _, r := range log.Replies {
		for _, c := range r.(status.LogRecord).Commands {
			old := dynamicpb.NewMessage(command)
			if err := proto.Unmarshal(wire.Marshal(c), old); err != nil {
				t.Fatal(err)
			}
			if more := strange(old); len(more) > 0 || old.WhichOneof(command.Oneofs().ByName("body")) == nil {
				t.Errorf("the last release stops at %v, which has more in %v", c, more)
			}
			looked++
		}
	}
	if looked < 10 {
		t.Errorf("the log has only %d commands", looked)
	}
}

// runnable is a spec with a command.
func runnable(s *wire.Spec) *wire.Spec {
	if s = proto.CloneOf(s); s == nil {
		s = &wire.Spec{}
	}
	s.Name, s.Argv = Work, []string{Work, "1ms"}
	return s
}

func scheduled(sc *wire.Schedule) node.Request {
	sc.Name, sc.Overlap, sc.Spec = "s", "skip", runnable(nil)
	return tasks.ChangeSchedule{Command: &wire.Command{Body: &wire.Command_SetSchedule{SetSchedule: &wire.SetSchedule{Schedule: sc}}}}
}

// refusedAsUnknown wants a request to be refused because of older members, and says which.
func refusedAsUnknown(t *testing.T, w *World, name string, q node.Request) {
	t.Helper()
	c := w.Ask(0, q)
	until(t, w, 10*time.Second, func() bool { return c.Done })
	f := c.Fault()
	if f == nil || f.Code != core.CodeBusy || !strings.Contains(f.Message, "not all members") || !strings.Contains(f.Hint, "hb status") {
		t.Errorf("%s: the answer is %+v, %+v", name, c.Answer(), f)
	}
}
