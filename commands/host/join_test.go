package host

import (
	"net"
	"slices"
	"testing"

	"hb/netutil/nettest"
)

func TestOfSeveralMembersTheFirstThatListensIsAskedFirst(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	a, b, c := nettest.ReserveAddress(t), nettest.ReserveAddress(t), l.Addr().String()
	if got, some := reachableFirst(t.Context(), []string{a, b, c}, nil); !some || !slices.Equal(got, []string{c, a, b}) {
		t.Errorf("of %s, %s and %s, which alone listens, the order is %v", a, b, c, got)
	}
	if got, some := reachableFirst(t.Context(), []string{a, b}, nil); some || !slices.Equal(got, []string{a, b}) {
		t.Errorf("where nobody listens: %v, %v", got, some)
	}
}

func TestAMemberMayBeNamedInEachFormOfAnAddress(t *testing.T) {
	for word, want := range map[string]string{
		"web1": "web1:7117", "web1:70": "web1:70", "10.0.0.1": "10.0.0.1:7117",
		"fd00::1": "[fd00::1]:7117", "[fd00::1]": "[fd00::1]:7117", "[fd00::1]:70": "[fd00::1]:70",
		"fe80::1%eth0": "[fe80::1%eth0]:7117", "[fe80::1%eth0]": "[fe80::1%eth0]:7117", "[fe80::1%eth0]:70": "[fe80::1%eth0]:70",
		"": "", ":70": "", "[fd00::1": "", "[fd00::1]:": "", "[fd00::1]:0": "", "[::]": "", "[web1]": "", "a:b:c": "",
	} {
		if got, err := HostPort(word); got != want || (err != nil) != (want == "") {
			t.Errorf("HostPort(%q) = %q, %v; want %q", word, got, err, want)
		}
	}
}
