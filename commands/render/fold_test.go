package render

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hb/core/api"
)

func TestWhatManyMembersDoAtOnceIsOneEvent(t *testing.T) {
	start, events := time.Unix(1_700_000_000, 0), []api.Event(nil)
	at := func(second int, kind, subject string) {
		e := api.Event{Time: start.Add(time.Duration(second) * time.Second), Kind: kind, Subject: subject, Detail: "called so by " + subject + ": no answer"}
		if kind == "agreed-down" {
			e.Detail = "crash"
		}
		events = append(events, e)
	}
	at(0, "member-dead", "db1") // long before
	for i := range 20 {
		at(60+i/5, "member-suspect", fmt.Sprintf("web%02d", 20-i))
		at(60+i/5, "member-dead", fmt.Sprintf("web%02d", 20-i))
		at(60+i/5, "agreed-down", fmt.Sprintf("web%02d", 20-i))
		if i == 10 {
			at(62, "leader", "web40")
		}
		if i > 17 {
			at(63, "member-alive", fmt.Sprintf("web%02d", i))
		}
	}
	var got []string
	for _, e := range FoldEvents(events) {
		got = append(got, fmt.Sprintf("%v %s %s: %s", e.Time.Sub(start), e.Kind, e.Subject, e.Detail))
	}
	want := []string{
		"0s member-dead db1: called so by db1: no answer",
		"1m2s leader web40: called so by web40: no answer",
		"1m3s member-suspect 20 members: web[01-20]: no answer",
		"1m3s member-dead 20 members: web[01-20]: no answer",
		"1m3s agreed-down 20 members: web[01-20]: crash",
		"1m3s member-alive web18: called so by web18: no answer",
		"1m3s member-alive web19: called so by web19: no answer",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestAnEventNamesWhoChangedTheClusterOnce(t *testing.T) {
	by := "al@a"
	for _, c := range []struct {
		e    api.Event
		want string
	}{
		{api.Event{Kind: "agreed-down", Detail: "forgotten", By: &by}, "forgotten by al@a"},
		{api.Event{Kind: "agreed-down", Detail: "crash"}, "crash"},
		{api.Event{Kind: "drained", Detail: "by al@a", By: &by}, "by al@a"},
		{api.Event{Kind: "task-submitted", Detail: "backup", By: &by}, "backup"},
	} {
		if got := EventDetail(&c.e); got != c.want {
			t.Errorf("%s is told as %q, not %q", c.e.Kind, got, c.want)
		}
	}
}
