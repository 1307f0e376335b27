// Package balance is the laboratory of the choice: the leader's production
// dispatcher (core/tasks/dispatch) beside a production ledger (core/consensus/ledger), driven in
// virtual time over members of which only the speed is invented. It measures how
// long a load takes beside the least that it can take, and beside simpler ways of
// choosing. The same seed gives the same figures.
//
// # What is modelled
//
// A member has slots, each a core of its speed, and runs one task in each. Its
// speed changes when others use the machine, or when it turns slow; a task's end
// follows from the speed on its way. The log takes an entry every two
// milliseconds, news a fifth of one. Members report their load every Stale: the
// leader never knows more of them than that, and what they run and have ended.
//
// A task is a size in seconds on a core of speed 1. With known estimates its
// weight is told (times an error, if one is asked for), and members know their
// speed. With learned ones nothing is told: a task has one of ten names, each
// with a size of its own from which its runs vary by a fifth, and what members
// say of their speed is off by as much. Both are standard deviations of
// logarithms.
//
// Tasks may also need several things of their member (Case.Needs), of which every
// member has the same, and have them for as long as they run.
//
// A Scenario breaks these assumptions: its tasks wait instead of computing, one program has very
// different lengths, or a member is broken. scripts/bench runs the same scenarios on real nodes.
// A Mix is generated from a seed, and judges how the dispatcher treats failures.
//
// # Sites and their judge
//
// A Site is generated, too. It has unequal machines with real runners, and several users. Some sites
// also have priorities, elections, or disks that other programs fill. A judge checks where and when
// tasks start (site_judge.go). It sees only what happens on the machines, and takes its bounds from the
// promises of hb-limits(7) (site_promises.go), never from the dispatcher.
//
// The judge is frozen: from now on it may only become stricter. If it flags a site, fix the
// dispatcher. Do not add an excuse, raise a bound, or change what a seed draws.
//
// # What it is compared with
//
// Bound is what no choice can beat (bound.go), and Possible, for learned loads, what none
// can on average that knows how long a run takes only when it has ended (possible.go).
// Most other policies bind each task to a member when it comes, as schedulers do that keep
// a queue on each member: random; round robin; the least loaded by the last reports; the
// less loaded of two members drawn at random (Mitzenmacher 2001). Their load is the tasks
// that a member has, per slot; they count none that they sent since its report. First fit
// and best fit keep one queue, as hb does, and know at once what is free on each member
// (packed.go); how long tasks take, and how fast members are, they do not ask.
package balance
