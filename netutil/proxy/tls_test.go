package proxy

import (
	"encoding/pem"
	"errors"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// No other test of this package may verify a certificate: a process reads SSL_CERT_FILE only once.
func TestConnectToAProxyThatSpeaksTLS(t *testing.T) {
	echo := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Proxy-Authorization") != "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==" { // from RFC 7617
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		_, _ = io.CopyN(conn, conn, 4)
	})
	plain := httptest.NewServer(echo)
	defer plain.Close()
	secure := httptest.NewUnstartedServer(echo)
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	authority := filepath.Join(t.TempDir(), "authority.pem")
	if err := os.WriteFile(authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", authority)

	const user = "Aladdin:open%20sesame@"
	addr := secure.Listener.Addr().String()
	for url, want := range map[string]string{
		user + addr: "echo",
		addr:        "set HTTPS_PROXY to https://USER",
		user + strings.Replace(addr, "127.0.0.1", "localhost", 1): "the certificate must be for localhost",
		user + plain.Listener.Addr().String():                     "try " + plain.URL,
	} {
		p, err := Parse("https://"+url, "")
		if err != nil {
			t.Fatal(err)
		}
		var got []byte
		conn, err := p.Connect(t.Context(), "hb.example:7117")
		if failure, ok := errors.AsType[*Error](err); ok {
			got = []byte(failure.Error() + "; " + failure.Hint)
		} else {
			_, _ = io.WriteString(conn, "echo")
			got, _ = io.ReadAll(conn)
			_ = conn.Close()
		}
		if !strings.Contains(string(got), want) || strings.Contains(string(got), "sesame") {
			t.Errorf("%s: got %q, want %q and no password", url, got, want)
		}
	}
}
