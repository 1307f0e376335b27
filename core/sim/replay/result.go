package replay

import (
	"fmt"

	"github.com/cespare/xxhash/v2"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A Result is all that a caller of the ledger can observe after a step.
type Result struct {
	state    []byte
	outcomes []ledger.Outcome
	moved    ledger.Moved
	hasMoved bool
}

// Hashes summarize a Result. Those of releases are stored, so what they cover must not change.
type Hashes struct {
	State    uint64
	Outcomes uint64 // codes of verdicts, changed records, kinds and subjects of events, moves to the history
	Wording  uint64 // texts of verdicts and events, which a later release may improve
}

// A visitor gets one field of the nth command or moved record.
type visitor func(name string, n int, value any)

func (r Result) visitOutcomes(visit visitor) {
	for i, o := range r.outcomes {
		visit("refused", i, o.Verdict != nil)
		visit("code", i, o.Verdict.GetCode())
		visit("repeated", i, o.Repeated)
		visit("by", i, o.By)
		visit("task", i, o.Task)
		visit("earlier", i, o.Earlier)
		visit("locked", i, o.Locked)
		for _, t := range o.Also {
			visit("also", i, t)
		}
		for _, m := range o.Members {
			visit("member", i, m)
		}
		for _, id := range o.Sessions {
			visit("session", i, id[:])
		}
		for _, ev := range o.Events {
			visit("event", i, ev.Kind+" "+ev.Subject)
		}
	}
	if !r.hasMoved {
		return
	}
	visit("moved.range", 0, fmt.Sprint(r.moved.After, r.moved.Index, r.moved.Millis, r.moved.Abandoned))
	for i, id := range r.moved.Deleted {
		visit("moved.deleted", i, id[:])
	}
	for i, record := range r.moved.Records {
		visit("moved.index", i, record.Index)
		visit("moved.task", i, record.Task())
		visit("moved.ends", i, record.Ends())
		for element := range record.Elements() {
			visit("moved.element", i, element)
		}
	}
}

func (r Result) visitWording(visit visitor) {
	for i, o := range r.outcomes {
		visit("verdict", i, o.Verdict)
		for _, ev := range o.Events {
			visit("detail", i, ev.Detail)
		}
	}
}

// Hashes returns the hashes of the result.
func (r Result) Hashes() Hashes {
	return Hashes{State: xxhash.Sum64(r.state), Outcomes: hashFields(r.visitOutcomes), Wording: hashFields(r.visitWording)}
}

func hashFields(fields func(visitor)) uint64 {
	var data []byte
	fields(func(name string, n int, value any) {
		switch v := value.(type) {
		case proto.Message:
			value = xxhash.Sum64(wire.Marshal(v))
		case []byte:
			value = xxhash.Sum64(v)
		}
		data = fmt.Appendln(data, name, n, value)
	})
	return xxhash.Sum64(data)
}

// Lines returns the commands of the step and all that the hashes cover, one field a line.
func (r Result) Lines() ([]string, error) {
	var lines []string
	visit := func(name string, n int, value any) {
		lines = appendValue(lines, fmt.Sprintf("%s[%d]", name, n), value)
	}
	for i, o := range r.outcomes {
		visit("command", i, o.Command)
	}
	r.visitOutcomes(visit)
	var state wire.Ledger
	if err := wire.UnmarshalLong(r.state, &state); err != nil {
		return nil, err
	}
	lines = appendValue(lines, "state", &state)
	r.visitWording(visit)
	return lines, nil
}

// appendValue appends a line for each scalar in value. The text format of protobuf would not do,
// because it differs between builds on purpose.
func appendValue(lines []string, path string, value any) []string {
	switch v := value.(type) {
	case proto.Message:
		return appendValue(lines, path, v.ProtoReflect())
	case protoreflect.Message:
		fields := v.Descriptor().Fields()
		for i := range fields.Len() {
			if f := fields.Get(i); v.Has(f) {
				lines = appendValue(lines, path+"."+f.TextName(), v.Get(f).Interface())
			}
		}
		return lines
	case protoreflect.List:
		for i := range v.Len() {
			lines = appendValue(lines, fmt.Sprintf("%s[%d]", path, i), v.Get(i).Interface())
		}
		return lines
	case protoreflect.Map:
		entries := map[string]string{} // fmt sorts the keys
		for key, entry := range v.Range {
			entries[key.String()] = entry.String()
		}
		return append(lines, fmt.Sprintf("%s = %q", path, entries))
	case []byte:
		return append(lines, fmt.Sprintf("%s = %x", path, v))
	case string:
		return append(lines, fmt.Sprintf("%s = %q", path, v))
	}
	return append(lines, fmt.Sprintf("%s = %v", path, value))
}
