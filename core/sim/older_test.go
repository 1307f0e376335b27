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
	"hb/core/node/status"
	"hb/core/node/tasks"
	"hb/core/wire"
	"hb/core/wire/released"
)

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

// loggedCommands returns the commands in the leader's log.
func loggedCommands(t *testing.T, w *World) (commands []*wire.Command) {
	t.Helper()
	until(t, w, 10*time.Second, func() bool { return w.Leader() >= 0 })
	log := w.Ask(w.Leader(), status.FollowLog{})
	until(t, w, 10*time.Second, func() bool { return log.Done })
	for _, r := range log.Replies {
		commands = append(commands, r.(status.LogRecord).Commands...)
	}
	return commands
}

// wantReadable fails if the log or the ledger has a field that a release does not know. A member of
// that release would stop there.
func wantReadable(t *testing.T, w *World, release string) {
	t.Helper()
	known := func(m proto.Message, data []byte) {
		t.Helper()
		old := dynamicpb.NewMessage(releasedSchema(t, release, m.ProtoReflect().Descriptor().Name()))
		if err := proto.Unmarshal(data, old); err != nil {
			t.Fatal(err)
		}
		if more := strange(old); len(more) > 0 {
			t.Errorf("%s does not know all of %v", release, more)
		}
	}
	all := &wire.Entry{Commands: loggedCommands(t, w)}
	if len(all.Commands) < 10 {
		t.Errorf("the log has only %d commands", len(all.Commands))
	}
	known(all, wire.Marshal(all))
	known(&wire.Ledger{}, w.referee.ledger.Encode())
}

// newSpecs has a task for each field of a spec that the last release does not know, and that is refused.
var newSpecs = map[protoreflect.Name]*wire.Spec{
	"columns": {Array: 1, Items: &wire.Blob{Id: make([]byte, 32), Size: 9}, Columns: &wire.Columns{Separator: ","}},
	"from":    {Files: &wire.Blob{}, From: []*wire.Source{{Task: make([]byte, 16), Original: make([]byte, 16)}}},
	"turns":   {All: true, Turns: &wire.Turns{Undrained: true, Check: []string{Work}}},
}

// unsaid has a task for each such field that is left out instead, because the task does the same without it.
var unsaid = map[protoreflect.Name]*wire.Spec{
	"line_sizes": {LineSizes: &wire.LineSizes{Common: 1}},
	"follows":    {Follows: [][]byte{make([]byte, 16)}},
	"retry":      {Retry: &wire.Retry{Of: make([]byte, 16), Original: make([]byte, 16)}},
}

// While a member runs the last release, the cluster takes nothing that this one could not
// apply: each wish is refused in words, or is carried out as that release does it. No member
// ever stops for what it cannot read.
func TestAClusterWithAReleasedMemberTakesOnlyWhatThatCanApply(t *testing.T) {
	release := released.Last(t)
	releasedLevel := core.Features(release.Level)
	if releasedLevel == core.FeaturesNow {
		t.Skip("SKIPPED: the log has gained nothing since the last release, so a mixed cluster is NOT tested in this run")
	}
	w := New(Options{Seed: 11, Nodes: 3})
	t.Cleanup(w.Close)
	for i := range w.hosts {
		w.Install(i, releasedLevel)
	}
	w.Start(3)
	reach(t, w, 10*time.Second, node.Condition{Kind: "members", N: 3}, node.Condition{Kind: "voters", N: 3})
	for i := range 2 {
		upgrade(t, w, i, core.FeaturesNow)
	}
	until(t, w, 10*time.Second, func() bool {
		v := level(t, w, 0)
		return v.Cluster == releasedLevel && strings.Join(v.Holding, ",") == "n3 (hb sim)"
	})

	known := releasedSchema(t, release.Commit, "Spec").Fields()
	for fields, i := (&wire.Spec{}).ProtoReflect().Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if name := fields.Get(i).Name(); known.ByName(name) == nil && newSpecs[name] == nil && unsaid[name] == nil {
			t.Errorf("Spec.%s is newer than the last release: say here what it asks for", name)
		}
	}
	requests := map[string]node.Request{
		"a schedule with an origin": scheduled(&wire.Schedule{Cron: "@daily", Origin: "n1"}),
	}
	for _, name := range slices.Sorted(maps.Keys(newSpecs)) {
		requests["a task with "+string(name)] = tasks.Submit{Task: w.mintTask(), Spec: runnable(newSpecs[name])}
	}
	for _, name := range slices.Sorted(maps.Keys(requests)) {
		refusedAsUnknown(t, w, name, requests[name])
	}
	for _, name := range slices.Sorted(maps.Keys(unsaid)) {
		answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: w.mintTask(), Spec: runnable(unsaid[name])}))
	}
	answer[tasks.Submitted](t, w, w.Ask(0, tasks.Submit{Task: w.mintTask(), Spec: runnable(nil), NameGiven: true}))
	lock := w.Ask(1, locks.Hold{Name: "a", Session: [16]byte{1}, OwnersOnly: true, Process: &wire.LockClient{Command: "backup", Pid: 7}})
	pass(t, w, 5*time.Second)
	w.leave(lock)
	wantReadable(t, w, release.Commit)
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
	sc.Name = "s"
	sc.Overlap = "skip"
	sc.CatchUp = "skip"
	sc.Spec = runnable(nil)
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
