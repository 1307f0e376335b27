package control

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
)

func TestSilentClientsDoNotKeepOthersFromAFullNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const silent = 10 * spares
		l := serveAtMost(t, 1, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		causes := make(chan string, silent+1)
		for range silent + 1 {
			conn, err := l.Dial()
			if err != nil {
				t.Fatal(err)
			}
			go func() { causes <- causeOfRefusal(conn) }()
		}
		start := time.Now()
		for path, want := range map[string]string{"/v1/status": "HTTP/1.1 200 OK", "/v1/keys": "HTTP/1.1 429 Too Many Requests"} {
			_, in := request(t, l, "GET "+path+" HTTP/1.1\r\nHost: hb\r\n\r\n")
			if got := statusLine(in); got != want {
				t.Errorf("%s: %q, want %q", path, got, want)
			}
		}
		if waited := time.Since(start); waited > spareWait {
			t.Errorf("the requests have waited %v, want at most %v", waited, spareWait)
		}
		for range silent - spares {
			if got := <-causes; got != string(api.CauseNodeFull) {
				t.Fatalf("a silent client has got %q, want the cause %q", got, api.CauseNodeFull)
			}
		}
	})
}

// causeOfRefusal returns the cause in an error response, or what went wrong instead.
func causeOfRefusal(conn io.Reader) string {
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return err.Error()
	}
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err.Error()
	}
	if f := api.DecodeError(body); f != nil {
		return string(f.Cause)
	}
	return string(body)
}

func TestAClientThatIsTurnedAwayCanStillSendItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer client.Close()
		(&Listener{}).turnAwaySoon(server)
		<-time.After(spareWait / 2)
		if _, err := client.Write([]byte("G")); err != nil {
			t.Fatalf("the request has failed: %v", err)
		}
		if got := causeOfRefusal(client); got != string(api.CauseNodeFull) {
			t.Errorf("got %q, want the cause %q", got, api.CauseNodeFull)
		}
	})
}
