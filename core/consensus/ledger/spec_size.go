package ledger

import (
	"fmt"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/wire"
)

// CheckSize returns an error that names the largest part of a spec, if it exceeds limit bytes.
// The error has a hint only if there is another way to pass that part.
func CheckSize(spec *wire.Spec, limit int) *core.Fault {
	size := proto.Size(spec)
	if size <= limit {
		return nil
	}
	// A key has a much lower limit of its own, so the limit of the whole spec would mislead.
	if len(spec.Exclusive) > MaxKeyBytes {
		return keyTooLong("--exclusive", spec.Exclusive)
	}
	for _, key := range spec.AtMost {
		if len(key.GetName()) > MaxKeyBytes {
			return keyTooLong("--at-most", key.Name)
		}
	}
	tooBig := func(part string) *core.Fault {
		return core.Faultf(core.CodeBadInput, "the task is too big (%d bytes; limit %d): %s", size, limit, part)
	}
	if flag := dominantOption(spec, size); flag != "" {
		return tooBig("its " + flag + " is too long")
	}
	if 2*proto.Size(&wire.Spec{After: spec.After, AfterEnded: spec.AfterEnded}) > size {
		part := fmt.Sprintf("--after and --after-ended list %d tasks", len(spec.After)+len(spec.AfterEnded))
		return tooBig(part).WithHint("submit those as one task with --each or --array, and wait for that")
	}
	if 2*len(spec.Stdin) > size {
		return tooBig("its input is too long").WithHint("send the data as a file with --send")
	}
	return tooBig("its command line or variables are too long").
		WithHint("run it once for each file with --each, or send the data as a file with --send")
}

// keyTooLong returns the error for a key of more than MaxKeyBytes.
func keyTooLong(flag, key string) *core.Fault {
	return core.Faultf(core.CodeBadInput, "the %s key is too long (%d bytes; limit %d)", flag, len(key), MaxKeyBytes)
}

// dominantOption returns the flag whose value takes more than half of a spec's size, or "".
func dominantOption(spec *wire.Spec, size int) string {
	for _, option := range []struct {
		flag string
		size int
	}{
		{"--cwd", len(spec.Cwd)},
		{"--fetch or --exclude", proto.Size(spec.Fetch)},
		{"--key", len(spec.Key)},
		{"--name", len(spec.Name)},
		{"--on", len(spec.On)},
		{"--on-failure", len(spec.OnFailure)},
		{"--pool", len(spec.Pool)},
		{"--where", proto.Size(&wire.Spec{Where: spec.Where})},
	} {
		if 2*option.size > size {
			return option.flag
		}
	}
	return ""
}
