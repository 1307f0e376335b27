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
