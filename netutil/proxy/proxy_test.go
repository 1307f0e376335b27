package proxy

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		"proxy:3128":               "http://proxy:3128",
		"http://a:secret@proxy/":   "http://proxy:80",
		"https://[fd00::1]":        "https://[fd00::1]:443",
		"socks5://a:secret@p:1080": "",
		"http://a:sec/ret@proxy":   "",
		"http://a:secret@proxy:0":  "",
		"http://a:secret%@proxy":   "",
		"http://":                  "",
	} {
		p, err := Parse(text, "")
		switch {
		case err != nil && (want != "" || strings.Contains(err.Error(), "sec")):
			t.Errorf("Parse(%q): %v", text, err)
		case err == nil && p.String() != want:
			t.Errorf("Parse(%q) = %v, want %q", text, p, want)
		}
	}
}

func FuzzUnmarshal(f *testing.F) {
	f.Add([]byte("http://a:b%2F@proxy:3128\n.example,10.0.0.0/8\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := Unmarshal(data)
		if err != nil {
			return
		}
		p.Serves("member.example:7117")
		if again, err := Unmarshal(p.Marshal()); err != nil || string(again.Marshal()) != string(p.Marshal()) {
			t.Errorf("%q is read back as %v, %v", p.Marshal(), again, err)
		}
	})
}

func TestExceptions(t *testing.T) {
	p, err := Parse("proxy:3128", ".lab.example, 10.0.0.0/8")
	if err != nil {
		t.Fatal(err)
	}
	for addr, want := range map[string]bool{"hb.example:7117": true, "192.0.2.1:7117": true, "a.lab.example:7117": false, "10.1.2.3:7117": false, "127.0.0.1:7117": false} {
		if got := p.Serves(addr); got != want {
			t.Errorf("Serves(%s) = %t", addr, got)
		}
	}
}

func TestAPasswordGoesOnlyToItsOwnProxy(t *testing.T) {
	stored, _ := Parse("a:secret@proxy:3128", "")
	for text, want := range map[string]bool{"proxy:3128": true, "other:3128": false, "proxy:8080": false} {
		p, _ := Parse(text, "")
		if got := p.WithUserOf(stored).HasUser(); got != want {
			t.Errorf("%s has the password: %t", text, got)
		}
	}
}

func TestConnect(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Proxy-Authorization") != "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==": // from RFC 7617
			w.WriteHeader(http.StatusProxyAuthRequired)
		case r.Method != http.MethodConnect || r.Host != "hb.example:7117":
			w.WriteHeader(http.StatusForbidden)
		default:
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			_, _ = io.WriteString(conn, "HTTP/1.0 200 Connection established\r\n\r\n")
			_, _ = io.CopyN(conn, conn, 4)
		}
	}))
	defer server.Close()
	for _, c := range []struct{ user, addr, want string }{
		{"Aladdin:open%20sesame@", "hb.example:7117", "echo"},
		{"Aladdin:open%20sesame@", "hb.example:22", "403 Forbidden"},
		{"Aladdin:wrong@", "hb.example:7117", "refuses the user or password"},
		{"", "hb.example:7117", "wants a password"},
	} {
		p, err := Parse(c.user+server.Listener.Addr().String(), "")
		if err != nil {
			t.Fatal(err)
		}
		var got []byte
		conn, err := p.Connect(t.Context(), c.addr)
		if failure, ok := errors.AsType[*Error](err); ok {
			got = []byte(failure.Error())
		} else {
			_, _ = io.WriteString(conn, "echo")
			got, _ = io.ReadAll(conn)
			_ = conn.Close()
		}
		if !strings.HasSuffix(strings.Split(string(got), ": set")[0], c.want) {
			t.Errorf("%s%s: got %q, want %q", c.user, c.addr, got, c.want)
		}
	}
}

func TestAlias(t *testing.T) {
	a, b := Alias("a.example:7117"), Alias("a.example:443")
	if a == b || !IsAlias(a) || IsAlias(netip.MustParseAddrPort("[2001:db8::1]:1")) {
		t.Errorf("got %v and %v", a, b)
	}
}
