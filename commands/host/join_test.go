package host

import (
	"net"
	"slices"
	"testing"
)

func TestOfSeveralMembersTheFirstThatListensIsAskedFirst(t *testing.T) {
	open := func() (net.Listener, string) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l, l.Addr().String()
	}
	gone, a := open()
	left, b := open()
	_, c := open()
	gone.Close()
	left.Close()
	if got, some := reachableFirst(t.Context(), []string{a, b, c}, nil); !some || !slices.Equal(got, []string{c, a, b}) {
		t.Errorf("of %s, %s and %s, which alone listens, the order is %v", a, b, c, got)
	}
	if got, some := reachableFirst(t.Context(), []string{a, b}, nil); some || !slices.Equal(got, []string{a, b}) {
		t.Errorf("where nobody listens: %v, %v", got, some)
	}
}
