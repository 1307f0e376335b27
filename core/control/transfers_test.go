package control

import (
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

func TestAClientHearsHowTheCopiesGetOn(t *testing.T) {
	node := httptest.NewServer(whole(handler(func(r *http.Request) (any, error) {
		ReportCopied(r.Context(), 3, 8)
		return api.Submitted{}, nil
	})))
	defer node.Close()
	cl := client.New()
	cl.Dial = func() (net.Conn, error) { return net.Dial("tcp", node.Listener.Addr().String()) }
	var got []int64
	ctx := client.WithCopyProgress(t.Context(), func(copied, total int64) { got = append(got, copied, total) })
	if _, err := cl.SubmitSpec(ctx, api.Spec{}); err != nil || !slices.Equal(got, []int64{3, 8}) {
		t.Errorf("got the reports %v, %v; want 3 of 8", got, err)
	}
}
