package tasks

const scheduleEditHelp = `Opens the schedule in $VISUAL or $EDITOR, like crontab -e. When the editor
exits, hb applies your changes and prints them. The text has the format of
hb schedule apply. Paths in it start at your current directory.

All that you do not edit stays, including the owner, the group and a pause. Sent
files, the lines of --each and large input appear as "(unchanged)". Leave that
value to keep them. Only the owner and administrators may edit a schedule.
Comments are not stored. The file lies in a directory that only you can enter.

If a job was imported with MAILTO, you can change MAILTO and MAILFROM under env.
hb warns if such a change cannot affect the mail.

In another user's schedule, the destinations of fetch appear as "[hidden]".
Leave such an entry as it is to keep its destination.

If the text has a mistake, or the editor fails, hb changes nothing, and names a
file with your text. So it does if somebody has replaced or removed the schedule
meanwhile; then it exits 75.

Examples:

    hb schedule edit disks`

const scheduleAddHelp = `Adds the schedule SCHEDULE. On a terminal, hb says when it is due next. CRON is
a cron line with five fields (minute, hour, day of the month, month, weekday),
or @hourly, @daily, @weekly, @monthly, @yearly or @every DURATION:

    hb schedule add rotate '*/5 * * * *' --on @leader -- /usr/local/bin/rotate
    hb schedule add backup '30 2 * * *' --exclusive backup --prefer idle \
        --where disk=big --time-limit 4h --on-failure /usr/local/bin/page \
        -- /usr/local/bin/backup
    hb schedule add report '0 7 * * 1-5' --within 2h -- /usr/local/bin/report

If the schedule exists already with the same definition, hb changes nothing and
exits 0. If it exists with a different definition, hb exits 65, unless you give
--replace. That drops the options which you do not repeat, and names them on
stderr. To change only a part of a schedule, use hb schedule edit.

If you replace the command, or its variables, directory, input or files, the old
command is not retried or repeated. A run that waits for a retry ends as failed,
and hb names it. A run that has not started yet still runs once, with the old
command. But if it waits for a machine that is down or unfit, and you move the
schedule to another, hb cancels and names that run. See "When the machine of a
job is away" in hb-jobs(7).

A schedule's last run and its output stay until the next run has ended, even
beyond the default of 14 days. That does not apply if you set --keep or [output]
keep, delete the task, or run short of disk space.

TIMES

The day of the month and the weekday work together as in a crontab. If neither
field begins with *, the schedule runs on days that match either field. If one
of them begins with *, a day must match both fields.

For example, '0 5 1-7 * tue' runs on days 1 to 7, and also on every Tuesday. For
only the first Tuesday of the month, write '0 5 */100,1-7 * tue'. The */100 is
just a trick to make the field begin with *.

Editing an @every schedule does not move its next run, as long as you keep the
interval.

With --jitter, the task is submitted on time and then waits in the queue for a
random time, which is different in each run. A run that you start with hb
schedule run does not wait.

By default, a run is skipped while the one before it has not ended. With --all
and without --parallel, only the machines that are still busy are skipped, and
hb status names them. Such a run can succeed, but it does not reset
--overdue-after, and a failure on a skipped machine still counts. hb schedule
run refuses to start a run while any machine that is up is busy.

With --overlap queue, a run waits until the one before it has ended, even while
that one waits for its jitter or a retry. The elements within a run (from
--each, --array or --all) also run one at a time. To run several elements at
once, add --parallel.

TIME ZONES

Cron lines use UTC, unless --tz or a leading CRON_TZ=ZONE names another zone. A
job with a fixed time, such as 2:30, runs exactly once on the day that daylight
saving time begins or ends. If the clocks skip 2:30, the job runs right after
the change. If 2:30 occurs twice, the job runs the first time. A job with * as
its minute or hour ignores the change: an hourly job still runs every 60
minutes.

EVENTS

With --event, a schedule has no cron line. It submits a task each time the event
occurs:

    hb schedule add vanish --event agreed-down -- /usr/local/bin/page
    hb schedule add verify --event succeeded:backup -- /usr/local/bin/verify
    hb schedule add alarm --event failing:backup,report -- /usr/local/bin/page
    hb schedule add late --event 'overdue:*' -- /usr/local/bin/page

When a task ends, it fires succeeded:NAME or failed:NAME. NAME is the name of
the task, or of the schedule that submitted it. A task also fires failed:NAME if
it times out, its result is unknown or it cannot start. A cancellation is no
failure.

Use the next three events for alerts. failing:NAME fires when a job gets a new
problem: its command fails, or a run has no result. With --all, that counts for
each machine. Each schedule is a job of its own, and so are the tasks of one
name that no schedule has submitted. overdue:NAME fires once when the schedule
NAME has not succeeded within its --overdue-after time, even if it is paused.
recovered:NAME fires when a success has ended the job's last problem.

If the task for one of these three events fails, hb submits it again later.
hb-alerts(7) has all rules, and hb-jobs(7) has recipes for mail and Slack.

You can list several names. For example, succeeded:a,b starts one run when job a
succeeds, and another run when job b succeeds. hb-jobs(7) shows how to wait for
both. The name * matches every named task, and every schedule except this one.
If you give a name that no schedule or task has yet, hb warns you.

Your schedules react only to your own jobs, unless hb.toml has owners_only =
false. But an administrator's schedule for failing, failed, overdue or recovered
also hears the schedules and named tasks of all other users. If a schedule is
called backup, a command does not fire the events of that name merely because
its program is called backup, too.

agreed-down fires when a member is down. It does not fire for a restart that
takes less than five minutes. To react only to certain causes, list them, as in
agreed-down:crash,unreachable; hb help events explains each cause.

On a bad network, a member may come back and then lose its connection again
within 10 minutes. To avoid repeated alarms, agreed-down does not fire at once
for this new outage. It fires later if the member stays down. It also fires if
the member comes back and hb finds that its node has restarted.

No event fires while the cluster has no majority.

Schedules cannot trigger each other in an endless loop. If schedule A triggers
schedule B, that run of B cannot trigger A again. The same holds for longer
chains. hb events shows each run that was skipped for this reason.

LISTS

With --each FILE, every run of the schedule is a list (see hb help run). hb
reads FILE when you add the schedule, and the cluster keeps its lines. If each
run needs different lines, schedule a command that pipes them to hb submit, as
in the second example. If root adds such a schedule, its command runs as the
user hb, who by default has no right to submit tasks. To grant the right, write
submit = ["*", "hb"] under [socket] in hb.toml.

    hb schedule add hosts @daily --each hosts.txt -- ping -c 1 {}
    hb schedule add music @hourly -- sh -c 'cd /srv/in && ls *.wav |
        hb submit --each - -- lame /srv/in/{} /srv/out/{.}.mp3'

FILES

With --send or --fetch, each run gets a new working directory. To download the
files that the last run has left there, use hb fetch. On a worker, or with
--replicate, the files that --fetch names are copied to the members, so they
outlive the machine that made them. Other files stay on that machine.

    hb schedule add sales @daily --send sales.sh --fetch sales.csv \
        -- sh sales.sh
    hb fetch sales sales.csv

VARIABLES

The task gets the name of the schedule in HB_SCHEDULE, and the time at which it
was due in HB_SCHEDULED_TIME (in Unix seconds).

With --event, the task gets HB_EVENT_KIND, HB_EVENT_SUBJECT and HB_EVENT_DETAIL
instead of the time. For an event about a job, such as failed:backup,
HB_EVENT_NAME holds the job's name. If the end of a task caused the event,
HB_EVENT_SUBJECT holds that task's ID, and you can read its output with hb logs.
For failing:NAME, HB_EVENT_NODES lists up to 200 machines on which the job has
begun to fail, separated by commas.`
