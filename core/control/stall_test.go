package control

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/netutil/nettest"
)

func TestAClientThatStallsInItsBodyIsDropped(t *testing.T) {
	upload := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := io.ReadAll(&patient{r.Body, http.NewResponseController(w)})
		refuse(w, err)
	})
	for _, path := range []string{"/v1/tasks", filesPath} {
		synctest.Test(t, func(t *testing.T) {
			l, server := nettest.ListenInMemory(), &http.Server{Handler: withDeadlines(whole(upload))}
			go func() { _ = server.Serve(l) }() // until Close
			defer func() { _ = server.Close() }()
			client, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			if err := client.SetDeadline(time.Now().Add(bodyLimit + time.Second)); err != nil {
				t.Fatal(err)
			}
			if _, err := io.WriteString(client, "POST "+path+" HTTP/1.1\r\nHost: hb\r\nContent-Length: 100\r\n\r\n{"); err != nil {
				t.Fatal(err)
			}
			if answer, err := io.ReadAll(client); err != nil || !strings.HasPrefix(string(answer), "HTTP/1.1 400") {
				t.Errorf("%s: %q, %v", path, answer, err)
			}
		})
	}
}
