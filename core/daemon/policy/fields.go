package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"hb/core/consensus/ledger"
	"hb/core/wire"
)

// A kind is a set of kinds of tasks.
type kind uint8

const (
	commandKind kind = 1 << iota // a command line that the submitter chose
	namedKind                    // a task that hb.toml defines
	copyKind                     // hb copy, which runs hb itself as the node's user
	rebootKind                   // the reboot in a rolling run, which runs as the node's user

	// The ledger builds checks and hooks from another task's spec. They have no rights of their
	// own: a member receives each as a command or a named task, and applies the rules of that kind.
	checkKind
	hookKind

	submittedKinds = commandKind | namedKind | copyKind
	allKinds       = submittedKinds | rebootKind | checkKind | hookKind
)

// kindOf returns the kind under whose rules a member runs a spec.
func kindOf(spec *wire.Spec) kind {
	switch {
	case spec.GetPlace() != nil:
		return copyKind
	case spec.GetTurns().GetReboot():
		return rebootKind
	case len(spec.GetArgv()) > 0:
		return commandKind
	}
	return namedKind
}

// A fieldRule says which kinds of tasks may have a field of wire.Spec. All other kinds refuse it.
type fieldRule struct {
	accept kind
	ignore kind   // these run as if the field were not set, because a release has accepted it
	noun   string // what a refusal calls the field; by default, its name
}

// ruleFor is the table of the fields of wire.Spec. A field that it does not list is refused.
func ruleFor(field protoreflect.Name) fieldRule {
	switch field {
	// What runs, and with which rights.
	case "name":
		return fieldRule{accept: allKinds}
	case "argv":
		return fieldRule{accept: commandKind | checkKind | hookKind, ignore: copyKind | rebootKind}
	case "args":
		return fieldRule{accept: namedKind | checkKind | hookKind, noun: "arguments"}
	case "place":
		return fieldRule{accept: copyKind}
	case "turns":
		return fieldRule{accept: rebootKind}
	case "user":
		return fieldRule{accept: commandKind | checkKind}
	case "exec": // a named task has it only as a check
		return fieldRule{accept: submittedKinds | checkKind}
	case "by", "admin", "groups", "owners_only":
		return fieldRule{accept: allKinds}
	case "closed":
		return fieldRule{accept: commandKind | namedKind | hookKind}

	// What the process receives. A variable such as LD_PRELOAD can make any program run another.
	case "env": // other than hb's own variables, which no kind refuses
		return fieldRule{accept: commandKind, ignore: copyKind, noun: "variables"}
	case "environment":
		return fieldRule{accept: commandKind, noun: "variables"}
	case "cwd":
		return fieldRule{accept: commandKind, ignore: copyKind, noun: "directory"}
	case "here", "umask":
		return fieldRule{accept: commandKind, ignore: namedKind | copyKind}
	case "stdin", "input":
		return fieldRule{accept: commandKind | namedKind | hookKind, ignore: copyKind, noun: "standard input"}
	case "files", "items", "columns", "escaped":
		return fieldRule{accept: submittedKinds}
	case "from":
		return fieldRule{accept: commandKind | namedKind, noun: "results of other tasks"}

	// How the process ends.
	case "time_limit_nanos":
		return fieldRule{accept: allKinds}
	case "grace_nanos":
		return fieldRule{accept: commandKind | namedKind, ignore: copyKind}
	case "signal":
		return fieldRule{accept: commandKind}

	// Where, when and how often the task runs, and what happens to its results.
	case "once":
		return fieldRule{accept: allKinds}
	case "on", "where", "pool", "among", "required", "avoid", "prefer", "need", "weight", "line_weights", "line_sizes", "priority", "urgent", "no_queue",
		"key", "exclusive", "at_most", "after", "after_ended", "follows", "retry", "at_nanos",
		"array", "all", "parallel", "max_failures", "skip_down",
		"rerun", "retries", "retry_delay_nanos", "repetition", "on_failure",
		"keep_nanos", "no_truncate", "fetch", "replicate":
		return fieldRule{accept: submittedKinds}
	}
	return fieldRule{}
}

// refusedFields returns the sorted nouns of the fields of a spec that tasks of kind k refuse.
func refusedFields(spec *wire.Spec, k kind) []string {
	var refused []string
	for field := range spec.ProtoReflect().Range {
		if field.Name() == "env" && !slices.ContainsFunc(spec.Env, isUserVariable) {
			continue
		}
		rule := ruleFor(field.Name())
		if (rule.accept|rule.ignore)&k == 0 {
			refused = append(refused, cmp.Or(rule.noun, string(field.Name())))
		}
	}
	slices.Sort(refused)
	return slices.Compact(refused)
}

// checkFields returns an error if a spec has a field that its kind refuses. The API checks new
// tasks, but a spec may also come from an old record or an old node.
func checkFields(spec *wire.Spec) error {
	refused := refusedFields(spec, kindOf(spec))
	if len(refused) == 0 {
		return nil
	}
	return fmt.Errorf("this member's task %s takes no %s", spec.Name, strings.Join(refused, " and no "))
}

// WithoutIgnored returns a spec without the fields that its kind ignores. It does not change spec.
func WithoutIgnored(spec *wire.Spec) *wire.Spec {
	k := kindOf(spec)
	kept := spec
	for field := range spec.ProtoReflect().Range {
		if ruleFor(field.Name()).ignore&k == 0 {
			continue
		}
		if kept == spec {
			kept = proto.CloneOf(spec)
		}
		kept.ProtoReflect().Clear(field)
	}
	return kept
}

// isUserVariable reports whether a variable is not among those that hb sets for a task.
func isUserVariable(kv string) bool {
	name, _, _ := strings.Cut(kv, "=")
	return !ledger.TellsWhy(name)
}
