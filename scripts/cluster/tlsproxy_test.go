package cluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hb/scripts/nodes"
)

// selfSigned returns the path of a PEM file with a certificate for an address, and its key.
func selfSigned(t *testing.T, ip string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{IPAddresses: []net.IP{net.ParseIP(ip)}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour)}
	template.Subject.CommonName = "proxy"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
	path := filepath.Join(t.TempDir(), "proxy.pem")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

const tlsFrontConfig = `listen proxy
    bind :3129 ssl crt %s
    mode tcp
    timeout connect 1m
    timeout client 1h
    timeout server 1h
    server plain %s
`

func TestAWorkerWorksThroughAProxyThatSpeaksTLS(t *testing.T) {
	needProgram(t, "tinyproxy", "an HTTPS proxy")
	needProgram(t, "haproxy", "an HTTPS proxy")
	t.Parallel()
	l, c := founded(t, 3)
	members, token := slices.Clone(c.nodes), c.workerToken()
	// The proxy connects to one follower only, so the worker needs a tunnel to the leader.
	follower := fmt.Sprintf("10.77.0.%d", slices.Index(members, c.other(c.leader(members[0])))+1)
	filter := filepath.Join(t.TempDir(), "filter")
	if err := os.WriteFile(filter, []byte("^"+regexp.QuoteMeta(follower)+"$\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	config := fmt.Sprintf("Port 3128\nTimeout 600\nBasicAuth alice swordfish\nFilter %q\nFilterDefaultDeny Yes\n", filter)
	plain := c.serve(l, 3128, config, "tinyproxy", "-d", "-c", "CONFIG")
	certificate := selfSigned(t, fmt.Sprintf("10.77.0.%d", len(c.nodes)+1))
	front := c.serve(l, 3129, fmt.Sprintf(tlsFrontConfig, certificate, plain.Addr), "haproxy", "-db", "-f", "CONFIG")
	w := c.walledWorker(l, "w1", front)
	trust := "SSL_CERT_FILE=" + certificate
	join := func(env ...string) result {
		cmd := nodes.Command(w.Netns, binary(t), "join", "--allow-exec", token, follower, "--no-start", "--config", w.Config)
		cmd.Env = slices.Concat(os.Environ(), []string{"NO_PROXY=", "no_proxy=", "HTTPS_PROXY=https://alice:swordfish@" + front.Addr}, env)
		return output(t, cmd)
	}
	if r := join(); r.code != 69 || !strings.Contains(r.err, "unknown authority") || !strings.Contains(r.err, "that this machine trusts") {
		t.Errorf("hb join without the proxy's authority: exit %d, %q", r.code, r.err)
	}
	if r := join(trust); r.code != 0 || !strings.Contains(r.err, "uses the proxy https://"+front.Addr) {
		t.Fatalf("hb join: exit %d, %s", r.code, r.err)
	}
	w.Instead = []string{"env", "-u", "HTTPS_PROXY", "-u", "https_proxy", trust, binary(t), "node", "--config", w.Config}
	c.start(w)
	c.must(w, "wait", "ready", "--timeout", "2m")
	for _, m := range members {
		c.checkTransfers(m, w)
	}
}
