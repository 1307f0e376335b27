package locks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hb/commands/call"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/locks/hold"
	"hb/core/problems"
)

const (
	// moveWithin is how long hb waits for a lock to move: its holder may take 30 seconds to stop.
	moveWithin = 45 * time.Second
	// confirmWithin is how long hb lock --list waits for a quorum to confirm the list.
	confirmWithin = 3 * time.Second
)

func listLocks(c *call.Call) error {
	if len(c.Words)+len(c.Rest) > 0 {
		return call.Usagef("--list takes no further argument")
	}
	ctx, cl, done, err := c.Connect()
	if err != nil {
		return err
	}
	defer done()
	brief, cancel := context.WithTimeout(ctx, confirmWithin)
	defer cancel()
	_, unconfirmed := cl.Agreed(brief) // afterwards the node has applied all that was committed
	list, err := cl.Locks(ctx)
	if err != nil {
		return err
	}
	if unconfirmed != nil {
		holdNote(c, hold.Note{Warn: true, Text: "no quorum confirms this list, so it may be stale; without a quorum, holders stop within their lease"})
	}
	t := newLockTable()
	records := []any{}
	for i := range list.Locks {
		records = append(records, &list.Locks[i])
		t.Rows = append(t.Rows, lockRows(c, &list.Locks[i])...)
		if l := &list.Locks[i]; l.Holder() == nil {
			holdNote(c, hold.Note{Warn: true, Text: problems.VacantLock(l)})
		}
	}
	if c.Format == "plain" { // scripts count its columns, which end with WAITING
		for i, row := range t.Rows {
			t.Rows[i] = row[:5]
		}
	}
	return c.Print(list, records, t)
}

// newLockTable returns an empty table for the rows of lockRows.
func newLockTable() *render.Table {
	return &render.Table{
		Header:   []string{"NAME", "NODE", "FENCE", "SINCE", "WAITING", "ADDRESS", "USER", "WAITERS", "PID", "COMMAND"},
		Shrink:   []string{"COMMAND"},
		ShrinkTo: 24,
		Drop:     []string{"USER", "FENCE", "SINCE", "COMMAND", "PID", "WAITERS", "ADDRESS"},
	}
}

// lockRows returns a row for each session that holds the lock, or one if none does.
func lockRows(c *call.Call, l *api.LockRecord) (rows [][]string) {
	var waiters []string
	for _, x := range l.Sessions {
		switch {
		case x.Held:
		case x.Ready == nil:
			waiters = append(waiters, x.Node)
		case *x.Ready:
			waiters = append(waiters, x.Node+"(ready)")
		case l.LastHolder == "" && x.User != "": // the lock needs no readiness, so this is another user
			waiters = append(waiters, x.Node+"("+x.User+")")
		default:
			waiters = append(waiters, x.Node+"(not ready)")
		}
	}
	count, names := fmt.Sprint(len(waiters)), strings.Join(waiters, ",")
	for _, x := range l.Sessions {
		if !x.Held {
			continue
		}
		pid := ""
		if x.PID != 0 {
			pid = fmt.Sprint(x.PID)
		}
		rows = append(rows, []string{l.Name, x.Node, render.Text(x.Fence), c.FormatTime(&x.Since), count, strings.Join(x.Addresses, ","), x.User, names, pid, x.Command})
	}
	if len(rows) == 0 {
		return [][]string{{l.Name, "", "", "", count, "", "", names, "", ""}}
	}
	return rows
}

// moveLock is hb lock NAME --move and --forget.
func moveLock(c *call.Call) error {
	move := api.LockMove{Name: c.Words[0], To: c.String("move"), Force: c.Bool("force"), Forget: c.Bool("forget")}
	switch {
	case len(c.Rest) > 0 || c.IsSet("address"):
		return call.Usagef("--move and --forget run no command, and take no address")
	case move.Forget == (move.To != ""):
		return call.Usagef("either --move NODE or --forget is needed")
	}
	ctx, cl, done, err := c.ConnectWithin(moveWithin)
	if err != nil {
		return err
	}
	defer done()
	if err := cl.MoveLock(ctx, move); err != nil || move.Forget {
		return err
	}
	before, err := cl.Agreed(ctx)
	if err != nil {
		return err
	}
	for _, m := range before.Members {
		if m.ID == move.To {
			move.To = m.Name
		}
	}
	for {
		list, err := cl.Locks(ctx)
		if errors.Is(err, client.ErrTimeout) {
			return core.Faultf(core.CodeTimeout, "the lock %s has not moved to %s yet", move.Name, move.To).
				WithHint("a holder that is not hb lock moves only when it is stopped; hb lock --list shows the holder")
		}
		if err != nil {
			return err
		}
		l := list.Find(move.Name)
		switch {
		case l.Holder() != nil && l.Holder().Node == move.To:
			return nil
		case l == nil || !slices.ContainsFunc(l.Sessions, func(x api.LockSession) bool {
			return x.Node == move.To && (move.Force || x.Ready == nil || *x.Ready)
		}):
			return core.Faultf(core.CodeNo, "the lock %s has not moved: %s no longer waits for it, or is not ready", move.Name, move.To)
		}
		<-after(100 * time.Millisecond)
	}
}

// NoteLocksOn names the locks that stay on a member which was drained; "" is this one.
func NoteLocksOn(c *call.Call, cl *client.Client, member string) {
	ctx, cancel := context.WithTimeout(c.Context.Context, confirmWithin)
	defer cancel()
	list, err := cl.Locks(ctx)
	if err != nil || len(list.Locks) == 0 {
		return
	}
	members, err := cl.Members(ctx)
	if err != nil {
		return
	}
	for _, m := range members.Members {
		if m.ID == member || member == "" && m.Self {
			member = m.Name
		}
	}
	for i := range list.Locks {
		if l := &list.Locks[i]; l.Holder() != nil && l.Holder().Node == member && !strings.HasPrefix(l.Name, "hb:") {
			holdNote(c, hold.Note{Text: fmt.Sprintf("%s still holds the lock %s; hb lock %[2]s --move NODE moves it", member, l.Name)})
		}
	}
}

// after is like time.After, but never fires for 0.
func after(d time.Duration) <-chan time.Time {
	if d <= 0 {
		return nil
	}
	return time.After(d)
}
