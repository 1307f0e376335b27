package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"testing"

	"hb/core/api"
	"hb/core/client"
	"hb/core/client/clienttest"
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

func TestTheErrorOfACallbackComesBackUnchanged(t *testing.T) {
	ctx, c := open(t)
	task, err := c.Submit(ctx, client.Job{Argv: []string{"echo"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, own := range []error{fmt.Errorf("inner: %w", client.ErrBusy), &client.Error{Code: client.Code(client.ErrNoNode)}} {
		_, output := c.Output(ctx, task.ID, true, func(*api.Output) error { return own })
		for i, err := range []error{
			output,
			c.Log(ctx, 0, true, func(*api.Entry) error { return own }),
			c.Events(ctx, client.EventQuery{Since: "0", Follow: true}, func(*api.Event, client.Place) error { return own }),
			c.Events(ctx, client.EventQuery{Follow: true, Begun: func(string, client.Place) error { return own }}, nil),
			c.WatchValues(ctx, nil, func(*api.Values) error { return own }),
			c.Lock(ctx, api.NewLock{Name: t.Name(), Session: api.MintSession(), Wait: true, Patient: true}, func(*api.Lock) error { return own }),
			c.WithLock(ctx, t.Name(), func(context.Context, uint64) error { return own }),
		} {
			if err != own {
				t.Errorf("call %d returns %v for %v", i, err, own)
			}
		}
	}
}

func TestASubmitWhoseAnswerIsLostReturnsItsID(t *testing.T) {
	ctx, c := open(t)
	lossy := through(t, func(_ *http.Request, forward func()) bool {
		forward()
		return false
	})
	lossy.NoReconnect = true
	job := client.Job{Argv: []string{"true"}}
	task, err := lossy.Submit(ctx, job)
	if task == nil || !errors.Is(err, client.ErrUnknownOutcome) || !errors.Is(err, client.ErrNoNode) {
		t.Fatalf("got %v, %v", task, err)
	}
	if _, err := c.WaitTask(ctx, task.ID); err != nil {
		t.Fatal(err)
	}
	if again, err := lossy.Retry(ctx, task.ID, false); again == nil || !errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("a retry returns %v, %v", again, err)
	}
	if task, err := client.New("/nowhere").Submit(ctx, job); task != nil || errors.Is(err, client.ErrUnknownOutcome) {
		t.Errorf("without a node: %v, %v", task, err)
	}
}

func TestAWatchReportsTagsAndCanRequireALeader(t *testing.T) {
	ctx, _ := open(t)
	a := clienttest.Start(t)
	b, c := a.Join(t), a.Join(t)
	if err := a.Client.Wait(ctx, []string{"voters=3", "members=3", "quorum"}); err != nil {
		t.Fatal(err)
	}
	led, cancel := a.Client.RequireLeader(ctx)
	defer cancel()
	untagged := []*clienttest.Node{a, b, c}
	for members, err := range a.Client.WatchMembers(led) {
		if err != nil {
			if !errors.Is(err, client.ErrNoQuorum) || untagged != nil {
				t.Errorf("with %d members untagged: %v", len(untagged), err)
			}
			return
		}
		switch without := slices.DeleteFunc(members, func(m api.Member) bool { return m.Tags["seen"] != "" }); {
		case len(without) != len(untagged) || untagged == nil:
		case len(untagged) == 0:
			untagged, err = nil, errors.Join(b.Process.Kill(), c.Process.Kill())
		default:
			_, err = untagged[0].Client.SetTags(ctx, map[string]string{"seen": "yes"}, nil)
			untagged = untagged[1:]
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
