package proxy

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestAnswersToALogin(t *testing.T) {
	p, err := Parse("ann:secret@proxy.example:3128", "")
	if err != nil {
		t.Fatal(err)
	}
	for answer, want := range map[string]string{
		"100 Continue\r\n\r\nHTTP/1.1 200 OK":                             "<nil>",
		"401 No\r\nWWW-Authenticate: Basic realm=p":                       "password",
		"407 No\r\nProxy-Authenticate: NTLM, Basic realm=p":               "password",
		"407 No\r\nProxy-Authenticate: NTLM\r\nProxy-Authenticate: basic": "password",
		"407 No\r\nProxy-Authenticate: Digest realm=basic":                "Digest",
	} {
		near, far := net.Pipe()
		go func() {
			_, _ = http.ReadRequest(bufio.NewReader(far))
			_, _ = io.WriteString(far, "HTTP/1.1 "+answer+"\r\n\r\n")
			_ = far.Close()
		}()
		_, err := p.request(near, "web1:7117")
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", answer, err, want)
		}
	}
}

func TestARefusedPasswordIsTriedRarelyButForEver(t *testing.T) {
	var l loginLimiter
	var perHour [2]int64
	for second := range int64(2 * 3600) {
		now := time.Unix(second, 0)
		if !l.isPaused(now) {
			l.record(now, errPassword)
			perHour[second/3600]++
		}
	}
	if perHour[0] > 12 || perHour[1] != 6 {
		t.Errorf("logins in each hour: %v; want at most 12, and then 6", perHour)
	}
}
