package ledger

import (
	"time"

	"google.golang.org/protobuf/proto"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/wire"
)

// A member flaps if it is lost again soon after it returned, without a restart of its node. That is
// one incident. The directory and the events follow each loss, but schedules fire only for the first,
// and for one that lasts. Neither votes nor locks depend on this.
const (
	// incidentCalm is how long a member must stay up for its next loss to be a new incident.
	incidentCalm = 10 * time.Minute
	// flapHold is how long a member counts as flapping after its second loss. It doubles with each
	// further one, up to incidentCalm.
	flapHold = time.Minute
	// A further loss lasts if the member is dead for deadFor, or down for incidentCalm.
	deadFor = time.Minute
)

// FlappingFor returns for how much longer a member that is up counts as flapping.
func FlappingFor(m *wire.Agreed, wall int64) time.Duration {
	if m.State != directory.Up || m.Losses.GetCount() < 2 {
		return 0
	}
	return max(0, min(flapHold<<min(m.Losses.Count-2, 8), incidentCalm)-uptime(m, wall))
}

// LossLasts reports whether the leader should propose a flapping member as Overdue, which fires the
// schedules for its loss. The failure detector has had it dead for the given time.
func LossLasts(m *wire.Agreed, wall int64, dead time.Duration) bool {
	return m.Losses.GetDeferred() && (dead >= deadFor || wall-m.SinceNanos >= int64(incidentCalm))
}

// lossesOnDown returns the losses of a member that goes down.
func lossesOnDown(o *Outcome, old *wire.Agreed, reason string, level core.Features, wall int64) *wire.Losses {
	switch {
	case level < core.FeaturesFlapping || reason != Crash && reason != Unsteady && reason != Unreachable:
		return nil
	case old.Losses == nil || uptime(old, wall) >= incidentCalm:
		return &wire.Losses{Count: 1}
	}
	o.muted = append(o.muted, old.Row.Name)
	return &wire.Losses{Count: old.Losses.Count + 1, Deferred: true}
}

// lossesOnUp returns the losses of a member that is up as row. If its node has restarted, a deferred
// loss was a crash after all.
func lossesOnUp(o *Outcome, old *wire.Agreed, row *wire.Row, leaderUptime time.Duration) *wire.Losses {
	restarted := row.Instance != old.Row.Instance
	if old.Losses.GetDeferred() && restarted {
		o.deferred = append(o.deferred, Event{"agreed-down", old.Row.Name, old.Reason})
	} else if old.Losses.GetDeferred() {
		o.muted = append(o.muted, row.Name)
	}
	if old.Losses == nil || restarted || leaderUptime > 0 && leaderUptime < leastUptime { // or all were down
		return nil
	}
	return &wire.Losses{Count: old.Losses.Count}
}

// fireDeferred fires the schedules for a loss that lasts, and returns the member's new row.
func fireDeferred(o *Outcome, old *wire.Agreed) *wire.Agreed {
	m := proto.CloneOf(old)
	m.Losses.Deferred = false
	o.deferred = append(o.deferred, Event{"agreed-down", m.Row.Name, m.Reason})
	return m
}
