package client

import (
	"errors"
	"strings"

	"hb/core"
)

// asOlder gives a fault other words where a node lacks what its client asks for: then the
// node is of an older version, as until it is started again after an upgrade.
func asOlder(f *core.Fault) *core.Fault {
	what, lacks := strings.CutPrefix(f.Message, "the local API has no ")
	if !lacks {
		_, what, lacks = strings.Cut(f.Message, "json: unknown field ")
	}
	if !lacks {
		return f
	}
	return core.Faultf(core.CodeNo, "the node runs an older hb, which does not know %s", what).
		WithHint("hb status shows its version; restart the node to run the installed one")
}

// IsOlder reports whether a request has failed because the node runs an older hb.
func IsOlder(err error) bool {
	var f *core.Fault
	return errors.As(err, &f) && strings.HasPrefix(f.Message, "the node runs an older hb")
}
