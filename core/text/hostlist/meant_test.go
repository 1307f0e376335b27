package hostlist

import (
	"net/netip"
	"strings"
	"testing"
)

func TestTheHintNamesTheMachineThatWasMeant(t *testing.T) {
	machines := []Machine{
		{Name: "web1", Addr: netip.MustParseAddrPort("10.0.0.1:7117")},
		{Name: "WEB2", Addr: netip.MustParseAddrPort("[fd00::2]:7117")},
		{Name: "db.example.com"},
	}
	for word, want := range map[string]string{
		"web1.example.com": "web1", "Web1": "web1", "web1.": "web1", "10.0.0.1": "web1", "10.0.0.1:7117": "web1",
		"web2": "WEB2", "fd00::2": "WEB2", "[fd00:0::2]": "WEB2", "[fd00::2]:7117": "WEB2",
		"db": "db.example.com", "web*.example.com": "WEB2, web1",
		"10.0.0.1:22": "", "10.0.0.9": "", "web3": "", "*.test": "",
	} {
		got := UnknownHint(word, machines)
		if want == "" && got != "hb members lists them" || want != "" && !strings.HasPrefix(got, "did you mean "+want+"?") {
			t.Errorf("UnknownHint(%q) = %q, want it to name %q", word, got, want)
		}
	}
}

func TestAnAddressMayHaveBracketsAZoneAndAPort(t *testing.T) {
	for word, want := range map[string]string{
		"10.0.0.1": "10.0.0.1:0", "10.0.0.1:70": "10.0.0.1:70", "fd00::": "[fd00::]:0", "fd00::1": "[fd00::1]:0", "[fd00::1]": "[fd00::1]:0",
		"[fd00::1]:70": "[fd00::1]:70", "fe80::1%eth0": "[fe80::1%eth0]:0", "[fe80::1%eth0]": "[fe80::1%eth0]:0",
		"10.0.0.1:0": "", "[fd00::1]:00": "", "[fd00::1]:": "", "[fd00::1": "", "[10.0.0.1]": "", "[web1]": "", "web1": "", "": "",
	} {
		if got, ok := ParseAddress(word); ok != (want != "") || ok && got.String() != want {
			t.Errorf("ParseAddress(%q) = %v, %v; want %q", word, got, ok, want)
		}
	}
}

func TestAnAddressInBracketsIsOneName(t *testing.T) {
	for _, word := range []string{"[fd00::1]", "[2001:db8::1]:7117"} {
		words, err := Expand(word)
		if err != nil {
			t.Fatal(err)
		}
		got, err := Select(words, []Machine{{ID: "1", Name: "d"}}, func(word string) ([]string, error) { return []string{word}, nil })
		if err != nil || len(got) != 1 || got[0] != word {
			t.Errorf("%s selects %v, %v; want it to be looked up as it is", word, got, err)
		}
	}
}
