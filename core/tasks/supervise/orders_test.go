package supervise

import (
	"time"

	"hb/core"
	"hb/core/wire"
)

// The orders of a daemon.
func exec(e *wire.RunnerExec) Event { return Order{&wire.ToRunner_Exec{Exec: e}} }

func recall(f core.Fence) Event { return Order{&wire.ToRunner_Recall{Recall: uint64(f)}} }

func renew(f core.Fence, until core.Instant) Event {
	return Order{&wire.ToRunner_Renew{Renew: &wire.RunnerRenew{Fence: uint64(f), Until: int64(until)}}}
}

func terminate(f core.Fence, grace time.Duration) Event {
	return Order{&wire.ToRunner_Terminate{Terminate: &wire.RunnerTerminate{Fence: uint64(f), GraceNanos: int64(grace)}}}
}

func adopt(attempts ...*wire.Started) Event {
	return Order{&wire.ToRunner_Adopt{Adopt: &wire.RunnerAdopt{Attempts: attempts}}}
}

func disown(f core.Fence) Event { return Order{&wire.ToRunner_Disown{Disown: uint64(f)}} }

func release(f core.Fence) Event { return Order{&wire.ToRunner_Release{Release: uint64(f)}} }

func quit() Event { return Order{&wire.ToRunner_Quit{Quit: true}} }
