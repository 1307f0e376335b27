package client_test

import (
	"errors"
	"net"
	"os"
	"testing"

	"hb/core/api"
	"hb/core/client"
)

func TestOnlyAFailedConditionIsAConflict(t *testing.T) {
	c := client.New(os.Getenv("HB_SOCKET"))
	defer c.Close()
	if err := c.Set(t.Context(), t.Name(), nil); err != nil {
		t.Fatal(err)
	}
	for _, v := range []api.NewValue{{Key: t.Name(), IfAbsent: true}, {Key: t.Name(), IfIndex: "1"}, {Key: "absent", IfIndex: "1"}, {}} {
		if _, err := c.SetValue(t.Context(), v, false); err == nil || errors.Is(err, client.ErrConflict) != (v.Key != "") {
			t.Errorf("%+v: %v", v, err)
		}
	}
}

func TestCloseClosesTheConnections(t *testing.T) {
	c := client.New(os.Getenv("HB_SOCKET"))
	var conn net.Conn
	c.Dialed = func(made net.Conn) { conn = made }
	if _, err := c.Members(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(c.Close(), conn.Close()); !errors.Is(err, net.ErrClosed) {
		t.Errorf("closing the connection again: %v", err)
	}
}
