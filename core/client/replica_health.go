package client

import (
	"context"
	"errors"
	"fmt"
	"log"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unicode"

	"hb/core"
	"hb/core/api"
)

// reportLimit is how long a replica tries to report a failure to the cluster.
const reportLimit = 2 * time.Second

// replicaHealth is what a replica knows to be wrong.
type replicaHealth struct {
	oneOff  bool                  // it only loads the state for a rewrite, and reports nothing to the cluster
	started atomic.Bool           // Replicate has succeeded
	outage  atomic.Pointer[error] // why the cluster does not answer; nil: it does

	mu     sync.Mutex           // guards warned, and serializes the calls of Warn
	warned map[string]time.Time // by topic
}

// observe takes note of the answer to a request that needs a quorum.
func (r *Replica) observe(ctx context.Context, m *api.StateMachine, err error) {
	switch {
	case ctx.Err() != nil:
	case isCode(err, core.CodeNoNode, core.CodeNoQuorum):
		r.health.outage.Store(&err)
	case !isOutage(err):
		r.health.outage.Store(nil)
	}
	// The replica that has stopped may be the one that this one is about to replace.
	if err == nil && m.Warning != "" && (!m.ReplicaStopped || r.health.started.Load()) {
		r.warn(fmt.Sprint(m.CheckpointFailed, m.ReplicaStopped), errors.New(m.Warning))
	}
}

// diagnose asks the node whether it has a leader, until ctx ends. A request that waits for one is
// refused only after seconds, when its caller may have given up.
func (r *Replica) diagnose(ctx context.Context) {
	for ok := true; ok; ok = sleep(ctx, 2*retryPause) {
		s, err := r.client.Status(ctx)
		if err == nil && s.Leader.ID == nil {
			err = core.Faultf(core.CodeNoQuorum, "the node knows no leader")
		}
		if isOutage(err) {
			r.observe(ctx, nil, err)
		}
	}
}

// explain adds the present outage, if any, to the error of a call whose context has ended.
func (r *Replica) explain(err error) error {
	if outage := r.health.outage.Load(); outage != nil && err != context.Canceled {
		return fmt.Errorf("%w: %w", err, *outage)
	}
	return err
}

// warn passes a warning to the program, unless it has got one on that topic within a minute.
func (r *Replica) warn(topic string, err error) {
	h := &r.health
	h.mu.Lock()
	defer h.mu.Unlock()
	if time.Since(h.warned[topic]) < time.Minute {
		return
	}
	if h.warned == nil {
		h.warned = map[string]time.Time{}
	}
	h.warned[topic] = time.Now()
	err = fmt.Errorf("state machine %s: %w", r.name, err)
	if r.options.Warn != nil {
		r.options.Warn(err)
	} else {
		log.Print("hb: ", err)
	}
}

// fail stops the replica. It reports that first, because the program may exit once it knows.
// The caller holds r.mu.
func (r *Replica) fail(err error) {
	text := err.Error()
	if !errors.As(err, new(*VersionError)) {
		text = "cannot restore the checkpoint: " + text
	}
	r.at.failed = err
	r.report(r.ctx, api.ReplicaFailure{Text: text, Stopped: true})
	r.stop(err)
}

// report passes a failure on to hb check, if this user may and the cluster can take it.
func (r *Replica) report(ctx context.Context, f api.ReplicaFailure) {
	if r.health.oneOff {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, reportLimit)
	defer cancel()
	f.Text = fmt.Sprintf("%.200s", strings.Join(strings.FieldsFunc(strings.ToValidUTF8(f.Text, "?"), unicode.IsControl), " "))
	_, _ = post[api.StateMachine](ctx, r.client, stateMachinePath(r.name, "/failure"), &f) // the program is told in any case
}
