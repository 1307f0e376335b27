// Package events keeps what a node has seen happen, for hb events.
//
// There are two buffers, so that one kind of event cannot push out the other. Events of tasks
// and values, of which a busy cluster has thousands a minute, are in memory only. All others
// (members, links, leader, health, locks, the state of schedules, administration) are also in the
// node's history database, and survive a restart. Nothing is written while nothing happens.
//
// # Cursors
//
// Each event has a cursor, which has the number of the node's start in its upper bits and rises
// within a start. After a restart the node applies its log again from the last snapshot. The
// events that this produces keep their times and log indexes and get new cursors; the stored
// copy of each moves to its new cursor, so a reader sees it once. A follower that has heard it
// before the restart knows it by its index.
//
// Below the number of the start is a tag of the node, and each start counts from a scattered
// number. So a cursor of another node, or of an earlier life of this one, gets a gap.
//
// # Gaps
//
// Wherever events are missing, the reader gets a record of the kind Gap, whose time is the end
// of the span that they are from. A gap in the log (a snapshot from a peer, a restore, a history
// that begins later than the cluster) is stored like any event. A gap for what a buffer has
// dropped is made up for each reader whose cursor lies before it, and so is one for a restart.
// Record.Concerns says whether a reader of only some kinds needs a gap.
package events
