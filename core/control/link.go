package control

import (
	"time"

	"hb/core/links/linkprobe"
)

func directionOf(d linkprobe.Direction) *Direction {
	return known(Direction{
		Sent: d.Sent, Received: d.Received, Passed: known(d.Passed, d.Passed > 0), Dropped: known(d.Dropped, d.Dropped > 0),
	}, d.Sent > 0)
}

func pingsOf(sent, answered int, best, worst time.Duration, timed bool) *Pings {
	return known(Pings{Sent: sent, Answered: answered, Best: known(best.Seconds(), timed), Worst: known(worst.Seconds(), timed)}, sent > 0)
}

const tooOld = "its hb is older than 0.3"

func unmeasured(mode linkprobe.Mode) *string {
	switch mode {
	case linkprobe.Pings:
		return text(tooOld)
	case linkprobe.Echoes:
		return text("that needs the name of another member as the target")
	}
	return nil
}
