// Package placement decides which members vote.
//
// # The ranking
//
// One function, ranking.cost, compares sets of voters. The first difference decides:
//
//  1. A majority of the set is up.
//  2. Ephemeral members hold no majority. They may never return, and the quorum would be
//     lost with them, whereas a permanent voter that is down can be started again.
//  3. Fewer voters have lost their log, and fewer have been down for long.
//  4. Fewer are demoted, and more are promoted.
//  5. Fewer new voters are impaired.
//  6. Fewer are ephemeral, and fewer are intermittent.
//  7. No zone holds a majority, or else the one with the most permanent members, up or down.
//     Then fewer pairs of voters share a zone. A voter without a zone is assumed to be
//     in the worst one.
//  8. The voters were down for fewer hours lately. A difference of one hour moves no vote.
//  9. Fewer votes move, so equal sets cause no move.
//
// Among equal candidates the oldest member wins, so that reboots of the first machines, one
// after another, pass the votes among them.
//
// # Changes
//
// The number of voters is the largest odd one that the target and the members allow. A voter
// that is down keeps its seat until another member can take it.
//
// A plan starts from the present voters, adds or removes the best or worst, and then swaps
// while that lowers the cost. Repairs and wishes are carried out together. A swap that can
// wait is made alone, and only among healthy voters. Every swap lowers the cost, so moves end
// while the members stay as they are.
//
// The [Controller] turns a plan into steps for the Raft leader. It does not trust the failure
// detector with the quorum: a set is proposed only after a majority of it has stored a new entry.
package placement
