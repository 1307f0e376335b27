package config

import (
	"slices"
	"strings"
	"testing"
)

func TestHostsThatCanNeverExistAreRefused(t *testing.T) {
	for _, host := range []string{"a", "db1.example", "db1.example.", "3com.example", "1.2.3.internal", "_hb.example", "10.0.0.1", "fe80::1%eth0", "::ffff:10.0.0.1"} {
		if problem := CheckHost(host); problem != "" {
			t.Errorf("%q %s", host, problem)
		}
	}
	for _, host := range []string{
		"", ".", "10.0.0.300", "10.0.0", "10.0.0.1.2", "10.0.0.1.", "010.0.0.1", "10.0..1", "10.0.o.1", "10.0.0.1o", "10.0.0.l", "10,0.0.1", "7117",
		"a..b", ".a", "-a", strings.Repeat("a", 64), "fd00:::1", "255.255.255.255", "::ffff:0.0.0.0", "::%eth0", "224.0.0.1",
	} {
		if CheckHost(host) == "" {
			t.Errorf("%q is accepted", host)
		}
	}
}

func TestOverlappingBindsAreMerged(t *testing.T) {
	for _, c := range []struct{ bind, want, advertise string }{
		{"0.0.0.0:7117 [::]:7117", "[::]:7117", ""},
		{"[::]:7117 0.0.0.0:7117 127.0.0.1:7117", "[::]:7117", ""},
		{"0.0.0.0:0 [::]:0", "[::]:0", ""},
		{"0.0.0.0:7117 [::]:0", "[::]:7117", ""},
		{"127.0.0.1:7117 0.0.0.0:7117", "0.0.0.0:7117", ""},
		{"10.0.0.1:7117 10.0.0.2:1 0.0.0.0:7117", "0.0.0.0:7117 10.0.0.2:1", "10.0.0.1"},
		{"10.0.0.1:7117 10.0.0.1:7117", "10.0.0.1:7117", ""},
		{"0.0.0.0:7117 [fd00::1]:7117", "0.0.0.0:7117 [fd00::1]:7117", ""},
		{"0.0.0.0:7117 [::]:7119", "0.0.0.0:7117 [::]:7119", ""},
		{"10.0.0.1:7117 10.0.0.2:0", "10.0.0.1:7117 10.0.0.2:0", ""},
	} {
		n := Node{Bind: strings.Fields(c.bind)}
		notes := n.MergeBinds()
		if !slices.Equal(n.Bind, strings.Fields(c.want)) || strings.Join(n.Advertise, " ") != c.advertise || (len(notes) > 0) != (c.bind != c.want) {
			t.Errorf("%s: bind %v, advertise %v, notes %q", c.bind, n.Bind, n.Advertise, notes)
		}
	}
}

func TestTwoSocketsOnOnePortAreAFault(t *testing.T) {
	for text, key := range map[string]string{
		"[metrics]\nlisten = '127.0.0.1:7117'":                                "metrics.listen",
		"[discover]\nport = 7117":                                             "discover.port",
		"[node]\nbind = ['[::]:7118']":                                        "node.bind",
		"[node]\nbind = ['10.0.0.1:7117']\n[metrics]\nlisten = '[::1]:7117'":  "",
		"[node]\nbind = ['0.0.0.0:7118']\n[discover]\nbeacons = false":        "",
		"[node]\nbind = ['127.0.0.1:7118']\n[metrics]\nlisten = '[::1]:7118'": "",
	} {
		_, faults := Parse("hb.toml", []byte(text))
		if key == "" && len(faults) != 0 || key != "" && (len(faults) != 1 || faults[0].Key != key || faults[0].Line != 2) {
			t.Errorf("%q: %v", text, faults)
		}
	}
}
