// Package combine draws tasks and schedules that use all options together, with usual and with
// extreme values. It draws from few names, keys and members, so that what it draws collides.
//
// Three kinds of test use it. The clients of core/sim submit what it draws to simulated clusters
// under faults. The soak "inputs" sends it to real nodes. The tests of this package apply it, among
// all other commands of the log, to a ledger with the leader's machines, which is a thousand times
// faster. After each entry they check that
//
//   - nothing has panicked, and ledger.Check holds;
//   - the state encodes and decodes to itself, and the decoded state applies the next entry alike;
//   - a restore of the state works, and can be read again;
//   - no task has succeeded without having run, and no limit of a task or a schedule is broken.
//
// At the end of each seed all machines come back, and every task must end.
//
// Two models hold schedules to the promises of the manual: one for runs and alerts, and one for
// pinned jobs in outages.
//
// An option that is added to wire.Spec, or a command that is added to the log, makes these tests
// fail until it is drawn. "scripts/soak combine" runs ten million commands.
//
// With -record FILE, the tests write drawn logs for sim/replay.
package combine
