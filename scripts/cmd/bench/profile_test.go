package main

import (
	"strings"
	"testing"
)

func TestAProfileSaysWhatTookMost(t *testing.T) {
	t.Parallel()
	sample := func(functions ...string) string {
		return "hb\n\t  1234 " + strings.Join(functions, "\n\t  1234 ") + "\n\n"
	}
	taken := takenBy(strings.NewReader(
		strings.Repeat(sample("runtime.memmove", "hb/core/consensus/ledger.(*Ledger).Apply", "hb/core/node.(*Node).Step"), 6) +
			strings.Repeat(sample("crypto/sha256.block", "crypto/tls.(*Conn).HandshakeContext", "hb/netutil/stream.(*Pool).open"), 3) +
			sample("do_syscall_64")))
	if got, want := taken.String(), "what the log means 60 %, TLS handshakes 30 %, others 10 %"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
