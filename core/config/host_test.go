package config

import (
	"strings"
	"testing"

	"hb/core"
)

func TestAHostWhoseNameIsNoneForANodeIsToldOfTheFlag(t *testing.T) {
	for host, want := range map[string]string{"web1": "web1", "web1.example.com": "web1", "DB_2": "DB_2", "10.9.0.5": "10.9.0.5", "10.example.com": "10"} {
		if got, f := nameOfHost(host); f != nil || got != want {
			t.Errorf("%s: %q, %v", host, got, f)
		}
	}
	for _, host := range []string{"(none)", "", strings.Repeat("x", 64), "-rf", "a b"} {
		got, f := nameOfHost(host)
		if f == nil || f.Code != core.CodeConfig || !strings.Contains(f.Hint, "--name") || strings.Contains(f.Message, "node.name") {
			t.Errorf("%q: %q, %v", host, got, f)
		}
	}
}
