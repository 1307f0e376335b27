// Package worker is the state machine of a machine that runs tasks for a cluster without being a
// member. It has no log, no gossip, no vote and no open port. It takes the events of core/node and
// returns its effects, so the daemon and the simulator drive it like a member, and it runs tasks
// with the same runner. core/node/workers is the other side.
//
// # The leader
//
// A worker sends a heartbeat to the leader every second or two. If one stays unanswered, it asks
// the voters and its seeds in turn, which name the leader. That takes less time than a lease
// lasts, so a change of leader ends no task. The driver finds a way to each member that the worker
// names, if need be through another, and replaces connections that have fallen silent.
//
// A whole fleet searches at the same moment, and could keep slow members from catching up. So a
// worker asks less often while it gets no answers, and waits longer for a leader that has been slow.
// A worker with a lease does neither.
//
// # Whom it believes
//
// A certificate does not show that its holder is still a member. So a worker believes the members
// whose keys its last leader has listed, and those that they name. It believes any certified
// member at the address of a seed only at its first start, or after abandonAfter without a leader.
//
// A leader that was forgotten could go on answering, and list only itself. So every few minutes a
// worker asks the voters that it knew before who leads, and believes their majority (witness.go).
//
// # Ending by itself
//
// An idle worker first offers no slots, so that no task is on its way when it stops. An ephemeral
// one stops like any other, and then also leaves (idle.go).
//
// # Epochs
//
// After a restore or recovery, a worker that has had no leader for abandonAfter follows the later
// epoch, and ends the attempts of the earlier one. It never goes back.
package worker
