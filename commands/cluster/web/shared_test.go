package web

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"hb/core"
	"hb/core/client"
)

// answerAs serves a connection as a node would that has given it a right.
func answerAs(conn net.Conn, right string) {
	defer conn.Close()
	body := fmt.Sprintf("{\"right\": %q}\n", right)
	for requests := bufio.NewReader(conn); ; {
		if _, err := http.ReadRequest(requests); err != nil {
			return
		}
		_, _ = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(body), body) // the next read fails, too
	}
}

func TestAReaderClientUsesNoConnectionOfAnAdministrator(t *testing.T) {
	for right, want := range map[string]error{"read": nil, "admin": core.CodeError(core.CodeDenied)} {
		plain := client.New()
		plain.Dial = func() (net.Conn, error) {
			near, far := net.Pipe()
			go answerAs(far, right)
			return near, nil
		}
		if _, err := ReaderClient(plain, time.Minute).Members(t.Context()); !errors.Is(err, want) {
			t.Errorf("with the right to %s: got %v, want %v", right, err, want)
		}
	}
}
