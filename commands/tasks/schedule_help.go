package tasks

const scheduleAddHelp = `Adds the schedule SCHEDULE, and on a terminal says when it is due next. CRON is
a cron line with five fields (minute, hour, day of the month, month, weekday),
or @hourly, @daily, @weekly, @monthly, @yearly or @every DURATION:

    hb schedule add rotate '*/5 * * * *' --on @leader -- /usr/local/bin/rotate
    hb schedule add backup '30 2 * * *' --exclusive backup --prefer idle \
        --where disk=big --time-limit 4h --on-failure /usr/local/bin/page \
        -- /usr/local/bin/backup
    hb schedule add report '0 7 * * 1-5' --within 2h -- /usr/local/bin/report

If the schedule exists already with the same definition, hb changes nothing and
exits 0. If it exists with a different definition, hb exits 65, unless you give
--replace.

TIMES

The day of the month and the weekday work together as in a crontab. If neither
field begins with *, the schedule runs on days that match either field. If one
of them begins with *, a day must match both fields. So to run on the first
Tuesday of each month, write '0 5 */100,1-7 * tue'. The */100 adds no day, and
only makes the field begin with *.

If you edit an @every schedule but keep its interval, its next run stays at the
same time.

With --jitter, the task is submitted on time and then waits in the queue for a
random time, which is different in each run. A run that you start with hb
schedule run has no such delay.

With --overlap queue, a run waits until the one before it has ended. --overlap
queue also makes the elements of a run (--each, --array or --all) go one at a
time, unless --parallel allows more.

TIME ZONES

Cron lines use UTC, unless --tz or a leading CRON_TZ=ZONE names another zone.
When the clocks change for daylight saving time, a cron line with * as its
minute or hour simply continues at its usual interval. A line with a fixed time,
such as 2:30, still runs exactly once. If the clocks skip that time, the task
runs right after the change. If the time occurs twice, the task runs at the
first occurrence.

EVENTS

With --event, a schedule has no cron line. It submits a task each time the event
occurs:

    hb schedule add vanish --event agreed-down -- /usr/local/bin/page
    hb schedule add verify --event succeeded:backup -- /usr/local/bin/verify
    hb schedule add alarm --event failing:backup,report -- /usr/local/bin/page
    hb schedule add late --event 'overdue:*' -- /usr/local/bin/page

The events succeeded:NAME and failed:NAME fire each time a task ends. NAME is
the name of the task, or of the schedule that submitted it. A task also counts
as failed if it timed out, if its result is unknown, if a shutdown ended it, or
if it could not start in time (see hb-jobs(7)). But a task that a person has
cancelled does not count as failed.

failing:NAME fires at the first failure of a job, and then not again until that
job has succeeded. Use it for alerts. hb-jobs(7) has recipes for mail, and for
webhooks such as Slack.

overdue:NAME fires once when the schedule NAME has not succeeded within its
--overdue-after time. It fires even if the schedule is paused. recovered:NAME
fires when a schedule that was overdue or failing succeeds again.

If you list several names, each one fires the event: succeeded:a,b starts one
run when a succeeds, and another when b succeeds. hb-jobs(7) shows how to run a
job after both. As NAME, * matches every named task, and every schedule except
the one that you are adding. hb warns if no schedule or task is called NAME yet.

With owners_only = true in hb.toml, a schedule reacts only to the jobs of the
user who owns it. Even an administrator's schedule does not react to the jobs of
ordinary users.

agreed-down fires when a member is down. It does not fire if a member is only
restarted and is back within five minutes. You can select reasons, as in
agreed-down:crash,overdue (see hb help events). A flapping member does not raise
repeated alarms. If it loses its connection again within 10 minutes of coming
back, hb delays the event, and fires it only if the member stays down.

All these events come from the replicated log, so they do not occur while the
cluster has no majority.

Schedules cannot trigger each other in an endless loop. A schedule ignores the
events that its own tasks have caused, even indirectly: if a triggers b, that
run of b does not trigger a again. Each event that is ignored for this reason is
reported in hb events.

LISTS

With --each FILE, every run of the schedule is a list (see hb help run). hb
reads FILE when you add the schedule, and the cluster keeps its lines. If the
lines are different each time, let the scheduled command produce them and pass
them to hb submit, as in the second example. The scheduled command then needs
the right to submit tasks. It normally runs as the user hb, so write submit =
["*", "hb"] under [socket] in hb.toml.

    hb schedule add hosts @daily --each hosts.txt -- ping -c 1 {}
    hb schedule add music @hourly -- sh -c 'cd /srv/in && ls *.wav |
        hb submit --each - -- lame /srv/in/{} /srv/out/{.}.mp3'

FILES

With --send each task runs in a new directory. hb fetch SCHEDULE copies
what the last task has left there:

    hb schedule add sales @daily --send sales.sh -- sh sales.sh
    hb fetch sales sales.csv

VARIABLES

The task gets the name of the schedule in HB_SCHEDULE, and the time at which it
was due in HB_SCHEDULED_TIME (in Unix seconds). With --event it gets
HB_EVENT_KIND, HB_EVENT_SUBJECT and HB_EVENT_DETAIL instead of the time. If the
event is about a task, HB_EVENT_SUBJECT is the ID of that task. For events about
a task or a schedule, HB_EVENT_NAME holds the name of that task or schedule.`
