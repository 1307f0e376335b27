// Package health answers one question: can this member work?
//
// The failure detector knows whether a process lives. That is not enough: a
// member may answer every ping and yet have no path to the leader, fall behind
// in the log, or start none of its tasks. The leader's Monitor judges each
// member from what the leader itself observes:
//
//   - contact: whether a path to the member answers (core/links/route);
//   - progress: whether the member's log advances while it lacks entries;
//   - work: whether the tasks granted to it start (core/tasks/dispatch/grants), and whether it
//     offers slots.
//
// Placement, the choice of voters and rolling runs read the Verdict. A member
// without any path for downAfter is put down in the log, so that its tasks and
// its vote move as they do after a crash. So is a suspect that has answered no probe
// for silentPeriods, which bounds all rules that delay a verdict. The leader writes broken links and
// impaired members to the log whenever they change, and so hb status and
// hb check give the same answer on every member. A healthy cluster writes nothing.
//
// Quorum and Spare count voters by the links between them, since a voter that
// is reached only through another is lost with it.
package health
