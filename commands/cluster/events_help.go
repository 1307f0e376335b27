package cluster

import "hb/commands/call"

const eventsHelp = `Prints events as they happen, one per line: time, kind, subject and detail. With
--since or --until, hb prints past events in the order of their times, and then
ends. Add -f to continue with new events. If the node restarts, hb events
continues where it was, and does not repeat events from the replicated log.

` + call.TimeHelp + `

--brief gives a short history of the cluster. It leaves out the events of tasks
and values. It also leaves out most events that only this node has observed,
such as member-suspect. If the same thing happened to many members at once, they
share one line:

    hb events --since yesterday --brief

Each node keeps its last 5,000 to 10,000 events of tasks and values in memory.
These include schedule-fired and schedule-skipped. The node stores all other
events on disk for 30 days, up to 4 MiB, which is about 25,000 events.

KINDS OF EVENTS

    member-alive, member-suspect, member-dead, member-left, member-unreachable
                      what this node sees of a member
    agreed-up, agreed-down
                      a member is up or down, as the majority agrees
    link-down, link-up
                      the direct link between two members broke, or works again
    member-impaired, member-working
                      a member that is up gets no tasks, or gets some again
    drained, resumed  a member gets no new tasks from now on, or gets some again
    leader, voters    the leader, or the voters, have changed
    vote-moved, address-moved
                      hb has moved a vote, or changed a node's address; the
                      detail says why, and which setting prevents it
    task-submitted, task-assigned, task-done
    schedule-fired, schedule-skipped
    schedule-failed   the first failure of a schedule after a success
    schedule-overdue  a schedule has not succeeded within its --overdue-after
    schedule-recovered
                      a schedule that had failed or was overdue has succeeded
    value-set, value-unset
    lock-acquired, lock-released
                      a service has got its lock, or has given it up, and why
    lock-lost         the lease of a lock's holder has expired
    lock-blocked      no waiter is ready to take a lock over
    admin             any other action of an administrator, with the user's name
    health            the HEALTH that hb status shows on this node has changed,
                      and has stayed so for at least two seconds
    gap               some events before this time are missing; the detail says
                      why

If events of a kind that you have selected with --kind may be missing, hb prints
a gap event, even though you did not select that kind.

Schedules use different names for the events of jobs. The event schedule-failed
is called failing:NAME in hb schedule add --event, and comes only at the first
failure after a success. To run a schedule at every failure, use failed:NAME.

The detail of agreed-down is the reason: crash (the member does not answer),
unreachable (it lives, but the leader has no path to it, not even by a relay),
unsteady (it was suspected repeatedly), shutdown (it was stopped), restart (it
will be back in a moment, as in an upgrade), overdue (it was not back within
five minutes), left or forgotten.

An admin event names the user and the change. It is recorded when somebody
changes a member's vote or tags, asks for another leader, creates or revokes a
token, rotates the key, or sets, pauses or removes a schedule. With --kind
admin, hb also prints the members that a user has drained, resumed, forgotten or
taken out of the cluster. The cluster remembers the last thousand of these
actions, so every node can print them, even if they happened before the node
started:

    hb events --kind admin --since 0

The node also writes some events to its journal, where journalctl -u hb shows
them. These are the events agreed-up, agreed-down, leader and admin, and each
drain or resume by a user. If many events happen at the same moment, they share
one line of the journal.

RUNNING A COMMAND FOR EACH EVENT

--exec runs CMD with sh -c for each event, one event at a time. CMD gets the
event on stdin as JSON, its kind in HB_EVENT_KIND, and its subject in
HB_EVENT_SUBJECT. If CMD fails, hb runs it again after a second. The pause
doubles with each further failure, up to a minute. Later events wait meanwhile.

With --cursor-file, hb stores in FILE the position of the last event that it has
handled. If FILE does not exist yet, hb first stores its starting position
there. The next hb events with that FILE continues from there, and misses no
event that the node still has. If hb is stopped after CMD has run but before
FILE is written, CMD gets that event twice.

    hb events --kind agreed-down --detail crash --detail overdue \
        --cursor-file /var/lib/page/cursor --exec /usr/local/bin/page`
