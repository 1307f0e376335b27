// Package timetable is the leader's look at the clock: which schedules are due or overdue
// (overdue.go), and which tasks may begin that were to wait for a time, which includes the
// next tries of alerts (held.go). It also has the ledger report the runs whose machines stay
// away (outages.go).
//
// It runs on the leader only, reads the schedules in the ledger, and proposes a
// Fire for each time that is due. The ledger makes the task, under an ID that
// follows from schedule and time, and remembers up to which time it has: so
// whatever leaders do, one after the other or at once, with clocks that disagree,
// a time makes one task, and none is passed over. All that is kept here is soft
// and made anew by whoever leads next.
//
// What is due is counted from the last time that the ledger knows, never from
// now. The node passes the clock of the majority (core/links/clocks). If a clock that was
// ahead has fired a schedule all the same, the next leader waits for the time after, or
// rewinds the schedule if that is more than OnTime away.
//
// # Catching up
//
// When nobody could fire (no quorum, a full ledger), times pass by. A schedule that
// says "once" makes a single task for the last of them; one that says "all" makes
// them one after the other, each when the log has the one before; one that says
// "skip" makes none that is later than OnTime, which is longer than any change of
// leader takes. A schedule may bound how late one is made good (WithinNanos). A time that
// is too late is reported to the ledger, which raises the alarms (missed.go).
//
// After an outage many are late at once. They begin one after the other, about one every
// spreadEach: each waits for a part of the time that they take together, which is a hash
// of its name, so that it is the same whoever leads. One that would be too late by then
// does not wait so long.
package timetable
