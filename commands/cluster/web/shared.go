package web

import (
	"context"
	"net/http"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
)

// CheckReader returns who the node takes a client for, or an error if that is an administrator.
func CheckReader(ctx context.Context, cl *client.Client) (*api.Caller, error) {
	caller, err := cl.Caller(ctx)
	if err != nil {
		return nil, err
	}
	if caller.Right == "admin" {
		return nil, core.Faultf(core.CodeDenied, "the page is not shared with the rights of an administrator, who sees closed output").
			WithHint("run hb web --listen as a user who may only read; hb-operations(7) has a unit")
	}
	return caller, nil
}

// Share makes the site ready to be served to a reverse proxy, which does the login. It takes the
// place of Open. The rights of cl are checked for each request, since a reload can raise them.
func (s *Site) Share(cl *client.Client) {
	s.path, s.shared = "/", true
	s.route(func(inner http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			_, err := CheckReader(r.Context(), cl)
			if err != nil {
				Refuse(w, err)
				return
			}
			inner(w, r)
		}
	})
}
