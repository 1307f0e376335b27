package cluster

import "hb/commands/call"

const eventsHelp = `Prints events as they happen, one per line: time, kind, subject and detail. With
--since or --until, hb prints past events, oldest first, and then exits. Add -f
to continue with new events. If the node restarts, hb resumes where it left off.

` + call.TimeHelp + `

--brief gives a short history of the cluster. It leaves out the events of tasks
and values. It also leaves out most of this node's own observations, such as
member-suspect. If the same thing happened to many members at once, hb prints
one line for all of them:

    hb events --since yesterday --brief

Events about tasks and values, including schedule-fired and schedule-skipped,
stay only in memory. A node keeps the last 5,000 to 10,000 of them. All other
events stay on disk for 30 days, up to a limit of 4 MiB (about 25,000 events).

KINDS OF EVENTS

    member-alive, member-suspect, member-dead, member-left, member-unreachable
                      what this node sees of a member
    agreed-up, agreed-down
                      a member is up or down, as the majority agrees
    link-down, link-up
                      the direct link between two members broke, or works again
    member-impaired, member-working
                      a member is up but cannot take tasks, or can again
    drained, resumed  a member was drained, or takes new tasks again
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
    schedule-removed  a schedule was removed while it was failing or overdue
    value-set, value-unset
    lock-acquired, lock-released
                      a service has got its lock, or has given it up, and why
    lock-lost         the lease of a lock's holder has expired
    lock-blocked      no standby is ready to take over a lock
    admin             any other action of an administrator, with the user's name
    health            this node's HEALTH (see hb status) has changed; changes
                      that last under two seconds are not reported
    gap               some events before this time are missing; the detail says
                      why

An event of the kind "gap" warns you that some events may be missing from the
output. With --kind, hb prints a gap only if an event that you have selected may
be missing. For example, a node that restarts gets agreed-down from the
cluster's log, but has missed its own observations, such as member-dead.

An event can also start a schedule, but hb schedule add --event has its own
names for some kinds. For example, write failing:NAME instead of
schedule-failed. See hb help schedule add.

The detail of an agreed-down event says why the member is down:

    crash         it does not answer, and no majority has recorded a shutdown
    unreachable   it is running, but the leader cannot reach it, even by a relay
    unsteady      it was suspected repeatedly
    shutdown      it was stopped
    restart       it will be back in a moment, as in an upgrade
    overdue       it did not come back from a restart within five minutes
    left          it has left with hb leave
    forgotten     it was removed from the cluster, as by hb forget

An admin event says which user changed what. These actions cause one:

    changing a member's vote or tags
    asking for another leader
    creating or revoking a token, or rotating the key
    setting, pausing or removing a schedule

With --kind admin, hb prints these actions, and also who has drained, resumed or
removed a member. The whole cluster remembers the last thousand actions. So a
node can print even those from before it started:

    hb events --kind admin --since 0

The node also writes some events to its journal (journalctl -u hb): agreed-up,
agreed-down, leader, lock-acquired, lock-released, lock-lost and admin. The
journal also shows when a user drains or resumes a member.

RUNNING A COMMAND FOR EACH EVENT

--exec runs CMD with sh -c for each event, one event at a time. CMD gets the
event on stdin as JSON, and its parts in HB_EVENT_KIND, HB_EVENT_SUBJECT and
HB_EVENT_DETAIL. If CMD fails, hb runs it again after a second. The pause
doubles with each further failure, up to a minute. Later events wait meanwhile.

--cursor-file FILE lets you restart hb events without missing anything. hb
creates FILE if needed, and notes there which event it handled last. After a
restart, hb catches up on all later events that the node still has. If hb is
stopped after it has run CMD but before it has updated FILE, CMD gets that event
a second time.

    hb events --kind agreed-down --detail crash --detail overdue \
        --cursor-file /var/lib/page/cursor --exec /usr/local/bin/page`
