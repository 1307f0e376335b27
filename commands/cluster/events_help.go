package cluster

import "hb/commands/call"

const eventsHelp = `Prints events as they happen, one per line: time, kind, subject and detail. With
--since or --until, hb prints past events in the order of their times, and then
ends. Add -f to continue with new events. If the node restarts, hb events
resumes where it left off. Events that come from the replicated log are not
printed twice.

` + call.TimeHelp + `

--brief gives a short history of the cluster. It leaves out the events of tasks
and values. It also leaves out most events that only this node has observed,
such as member-suspect. If the same thing happened to many members at once, hb
prints one line for all of them:

    hb events --since yesterday --brief

Events about tasks and values, including schedule-fired and schedule-skipped,
are kept only in memory. Each node keeps the last 5,000 to 10,000 of them. The
node stores all other events on disk for 30 days, up to 4 MiB, which is about
25,000 events.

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
    health            this node's HEALTH (see hb status) has changed; changes
                      that last under two seconds are not reported
    gap               some events before this time are missing; the detail says
                      why

hb prints a gap event whenever selected events may be missing, even if --kind
does not include gap.

Schedules use other names for some events (see hb help schedule add). For
example, the event schedule-failed is called failing:NAME there.

The detail of an agreed-down event says why the member is down:

    crash         it does not answer
    unreachable   it is running, but the leader cannot reach it, even by a relay
    unsteady      it was suspected repeatedly
    shutdown      it was stopped
    restart       it will be back in a moment, as in an upgrade
    overdue       it did not come back from a restart within five minutes
    left          it has left with hb leave
    forgotten     it was removed from the cluster, as by hb forget

An admin event names the user and the change. It is recorded when somebody
changes a member's vote or tags, asks for another leader, creates or revokes a
token, rotates the key, or sets, pauses or removes a schedule. --kind admin also
shows when a user has drained, resumed or removed a member. The cluster
remembers the last thousand of these actions, so every node can print them, even
if they happened before the node started:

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
handled. If FILE does not exist yet, hb creates it at the start. When you run hb
events again with the same FILE, it resumes at the stored position, and catches
up on all events that the node still has. If hb is stopped after CMD has run but
before FILE is written, CMD gets that event twice.

    hb events --kind agreed-down --detail crash --detail overdue \
        --cursor-file /var/lib/page/cursor --exec /usr/local/bin/page`
