package locks

import (
	"context"
	"fmt"
	"time"

	"hb/commands/call"
	"hb/core/api"
	"hb/core/client"
	"hb/core/locks/hold"
	"hb/core/problems"
)

// explainWithin is how long the search for a lock's holder may delay the exit.
const explainWithin = time.Second

// explainConflict tells a user at a terminal why hb did not get the lock of that name. Elsewhere it
// prints nothing, because cron would send a mail for each run that is skipped. It also prints nothing
// for hb leader run, whose lock has no name here.
func explainConflict(c *call.Call, cl *client.Client, name string) {
	if name == "" || !c.Console().ShowsTips() {
		return
	}
	ctx, cancel := context.WithTimeout(c.Context.Context, explainWithin)
	defer cancel()
	var l *api.LockRecord
	if list, err := cl.WithoutReconnect().Locks(ctx); err == nil {
		l = list.Find(name)
	}
	holdNote(c, hold.Note{Text: describeConflict(name, l)})
}

// describeConflict says who has a lock. l is nil if the lock has become free since, or if the node has
// not answered.
func describeConflict(name string, l *api.LockRecord) string {
	if l == nil {
		return "did not get the lock " + name
	}
	holder := l.Holder()
	if holder == nil {
		return problems.VacantLock(l)
	}
	text := fmt.Sprintf("the lock %s is held on %s", name, holder.Node)
	if holder.User != "" {
		text += " by " + holder.User
	}
	if holder.PID != 0 {
		text += fmt.Sprintf(" (process %d)", holder.PID)
	}
	if holder.Command != "" {
		text += ": " + holder.Command
	}
	return text
}
