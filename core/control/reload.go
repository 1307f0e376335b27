package control

import (
	"context"
	"net/http"

	"hb/core"
	"hb/core/api"
)

// Reloader is a Backend that can read its configuration again.
type Reloader interface {
	// Reload returns when the new configuration is in effect, or was rejected.
	Reload(ctx context.Context) (api.Reloaded, error)
}

func (s server) reload(r *http.Request) (any, error) {
	node, ok := s.backend.(Reloader)
	if !ok {
		return nil, core.Faultf(core.CodeNo, "this node has no configuration to reload")
	}
	callerOf(r.Context()).audit("reloads the configuration")
	out, err := node.Reload(r.Context())
	out.Schema = "hb.reloaded/1"
	out.Errors, out.Warnings = list(out.Errors), list(out.Warnings)
	out.Applied, out.NeedRestart = list(out.Applied), list(out.NeedRestart)
	return out, err
}
