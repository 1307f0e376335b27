package client

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/textproto"

	"hb/core/api"
)

type copyProgressKey struct{}

// WithCopyProgress returns a context for requests that submit tasks or schedules. While the node copies their
// files to other members and makes progress, report is called about twice a second with counts of bytes.
// Nodes before hb 0.11 report nothing.
func WithCopyProgress(ctx context.Context, report func(copied, total int64)) context.Context {
	return httptrace.WithClientTrace(context.WithValue(ctx, copyProgressKey{}, true), &httptrace.ClientTrace{
		Got1xxResponse: func(_ int, header textproto.MIMEHeader) error {
			var copied, total int64
			if _, err := fmt.Sscanf(header.Get(api.CopiedHeader), "%d/%d", &copied, &total); err == nil {
				report(copied, total)
			}
			return nil
		},
	})
}

// askForProgress marks a request to which WithCopyProgress applies.
func askForProgress(r *http.Request) {
	if r.Method == http.MethodPost && r.Context().Value(copyProgressKey{}) != nil {
		r.Header.Set(api.CopiedHeader, "report")
	}
}
