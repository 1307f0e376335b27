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

type deferCopiesKey struct{}

// WithDeferredCopies returns a context for a caller that submits a task and then follows it, as hb run does.
// The task starts once this node has its files. The node copies those of over 1 MiB to other members while
// the task runs, and lets other transfers go first for as long as the task is followed with this context.
// Until that has finished, the task depends on this member. Nodes before hb 0.13 make the copies first.
func WithDeferredCopies(ctx context.Context) context.Context {
	return context.WithValue(ctx, deferCopiesKey{}, true)
}

// markCopying marks a request to which WithCopyProgress or WithDeferredCopies applies.
func markCopying(r *http.Request) {
	if r.Context().Value(deferCopiesKey{}) != nil {
		r.Header.Set(api.DeferHeader, "1")
	}
	if r.Method == http.MethodPost && r.Context().Value(copyProgressKey{}) != nil {
		r.Header.Set(api.CopiedHeader, "report")
	}
}
