package holdd

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"
	"time"

	"hb/core/client"
)

func TestAnExpiryNamesItsCause(t *testing.T) {
	const broken = `{"id": "b", "broken_links": [{"between": [{"id": "a"}, {"id": "b"}], "text": "a and b have no link"}]}`
	for want, answers := range map[string]map[string]string{
		"the node does not answer":  {},
		"no leader with a majority": {"status": `{}`},
		"no answer in time":         {"status": `{"leader": {"id": "a"}}`, "leader": ""},
		"a and b have no link":      {"status": broken, "leader": `{}`},
		"--lease longer than 2s":    {"status": `{}`, "leader": `{}`},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer, known := answers[path.Base(r.URL.Path)]
			if !known {
				w.WriteHeader(http.StatusInternalServerError)
			}
			if known && answer == "" {
				<-r.Context().Done()
			}
			_, _ = io.WriteString(w, answer)
		}))
		c := client.New("unused")
		c.Dial = func() (net.Conn, error) { return net.Dial("tcp", node.Listener.Addr().String()) }
		if got := ExplainExpiry(t.Context(), c, 2*time.Second); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		node.Close()
	}
}
