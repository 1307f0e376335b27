package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hb/core/api"
	"hb/core/client"
	"hb/core/control"
	"hb/core/node"
	"hb/netutil/nettest"
)

// hostViews are a node's answers to the requests of hb schedule, of hb check and hb status, and of Prometheus.
type hostViews struct {
	schedules *api.Schedules
	problems  *api.Problems
	metrics   []byte
}

// A hostBackend puts the requests of the local API to a simulated node, and lets time pass until it has answered.
type hostBackend struct {
	w    *World
	host int
}

// Ask implements [control.Backend].
func (b hostBackend) Ask(_ context.Context, r node.Request) <-chan node.Reply {
	call := b.w.Ask(b.host, r)
	b.w.advance(func() bool { return call.Done }, patience)
	replies := make(chan node.Reply, 1)
	if call.Done && !call.Lost {
		replies <- node.Reply{Body: call.Answer(), Last: true}
	}
	close(replies)
	return replies
}

// askViews asks a host through the real client and server, or fails the world and returns nil. These read
// the clock of the process, so they run in a bubble that has the world's time.
func askViews(t *testing.T, w *World, host int) *hostViews {
	var v hostViews
	var errs [3]error
	synctest.Test(t, func(t *testing.T) {
		<-time.After(time.Until(time.Unix(0, int64(epoch+w.now))))
		server := &http.Server{Handler: control.NewServer(hostBackend{w, host})}
		listener := nettest.ListenInMemory()
		limited := control.Limit(server, listener, 8, func(net.Conn) control.Caller { return control.Caller{Right: control.Admin} })
		go func() { _ = server.Serve(limited) }() // it ends with ErrServerClosed
		defer server.Close()
		cl := client.New()
		cl.Dial = listener.Dial
		defer cl.Close()
		v.schedules, errs[0] = cl.Schedules(t.Context())
		v.problems, errs[1] = cl.Problems(t.Context(), true)
		v.metrics, errs[2] = cl.Metrics(t.Context())
	})
	if err := errors.Join(errs[:]...); err != nil {
		w.fail("a quiet cluster shows its jobs", "n%d: %v", host+1, err)
		return nil
	}
	return &v
}

// A jobView is what the views say of a job or of an alert.
type jobView struct {
	failing, overdue bool          // in hb schedule
	gauge            bool          // hb_schedule_failing
	problems         []api.Problem // in the order in which hb check and hb status print them
}

func (v *hostViews) of(j *jobRecord) (view jobView) {
	for _, sc := range v.schedules.Schedules {
		if sc.Name == j.name {
			view.failing = sc.Failing
			view.overdue = sc.Overdue
		}
	}
	view.gauge = bytes.Contains(v.metrics, fmt.Appendf(nil, "hb_schedule_failing{name=%q} 1\n", j.name))
	for _, p := range slices.Concat(v.problems.Problems, v.problems.Consequences) {
		if p.Subject == j.name || strings.HasPrefix(p.What, j.name+" (") { // the subject of a wait is the task
			view.problems = append(view.problems, p)
		}
	}
	return view
}

func (v jobView) lists(code string) bool {
	return slices.ContainsFunc(v.problems, func(p api.Problem) bool { return p.Code == code })
}

// String returns the view on one line.
func (v jobView) String() string {
	text := fmt.Sprintf("failing: %t, overdue: %t, hb_schedule_failing: %t", v.failing, v.overdue, v.gauge)
	for _, p := range v.problems {
		text += fmt.Sprintf(", %s %q", p.Code, p.What+": "+p.Cause)
	}
	return text
}

// failedCause matches what a problem says of a command that has exited with an error.
var failedCause = regexp.MustCompile(realFailure.String() + "|has failed on")

// judgeViews demands that the views agree with the truth, and with each other. hb check does not list
// the failure of a paused job.
func (a *alertJudge) judgeViews(j *jobRecord, truth jobTruth, view jobView) {
	expect := func(holds bool, invariant string) {
		a.expect(holds, complaint{invariant, "the views", j.name}, j, "say %v", view)
	}
	if len(truth.failures) > 0 || truth.isAway {
		expect(view.failing, "a failing job is shown")
	}
	if truth.works {
		expect(!view.failing, "a working job is not shown as failing")
	}
	if truth.isOverdue {
		expect(view.overdue, "an overdue job is shown")
	}
	if truth.isInTime {
		expect(!view.overdue, "a job in time is not shown as overdue")
	}
	if len(truth.failures) > 0 && !j.paused {
		isFirst := len(view.problems) > 0 && view.problems[0].Code == "schedule-failed" && failedCause.MatchString(view.problems[0].Cause)
		expect(isFirst, "the first line names a real failure")
	}
	isListed := view.lists("schedule-failed")
	agree := view.gauge == view.failing && view.lists("schedule-overdue") == view.overdue && (isListed == view.failing || j.paused && !isListed)
	expect(agree, "the views agree with each other")

	seen, wasFailing := a.seenFailing[j.key()]
	hasSucceeded := slices.ContainsFunc(j.results, func(r jobResult) bool { return r.kind == succeeded && r.at > seen-overdueSlack })
	if wasFailing && !hasSucceeded {
		expect(view.failing, "only a success ends a failure")
	}
	if view.failing {
		a.seenFailing[j.key()] = a.w.now
	}
}
