package tasks

const scheduleApplyHelp = `Makes the cluster's schedules match FILE, or stdin if FILE is -. hb adds the new
schedules, replaces the changed ones, and prints each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

If FILE has an error, hb changes nothing and exits 65. Normally hb makes all
changes in one atomic step. If they exceed 768 KiB, or if a member runs an hb
older than 0.4, hb warns and makes them one by one.

THE FILE

FILE is in TOML, with one table for each schedule. The keys have the same names
as the flags of hb schedule add. Without the key "tz", the times of a schedule
are UTC. The key "command" is either a list of words, or one line for /bin/sh:

    group = "nightly"

    [schedules.backup]
    cron = "30 2 * * *"
    tz = "Europe/Berlin"
    command = ["/usr/local/bin/backup", "--all"]
    where = ["disk=big"]
    time-limit = "4h"
    within = "6h"

    [schedules.report]
    cron = "@hourly"
    command = "df -h / | logger -t disks"

With the key "each", {} stands for the current line of the list. This is safe
even in a shell command, because the shell never runs the list's lines as code.

Instead of the key "command", you can write task = "NAME" for a named task, or
script = "FILE". To pass arguments to either, add args = ["ARG"]. To supply
standard input, add stdin = "TEXT".

The paths of scripts and other files to send are relative to the directory of
the TOML file. Like git, hb keeps each file's contents and executable bit, but
not its other permissions or its timestamps.

REPLACING AND REMOVING SCHEDULES

If you replace a schedule, you become its owner. hb warns if it belonged to
another user. A paused schedule stays paused.

By default, a schedule stays in the cluster when you delete it from the file. To
change that, give the file the key "group". Its schedules then belong to that
group, and hb removes them once they are no longer in the file. A schedule
belongs to at most one group. With owners_only = true in hb.toml, hb never
removes the schedules of other users. hb refuses a file without any schedule, so
you cannot empty a whole group by accident.

A schedule from an imported crontab may have the key replaces = ["NAME"]. This
key lists the names that an earlier import, such as one without --group, may
have given to the same job. If the schedule NAME exists, hb removes it, so that
the job does not run twice. But if NAME belongs to a group, hb keeps it.

CHECKING AND EXPORTING

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. It reports the same errors as applying the file would.

To export the current schedules in this format, run hb schedule list --toml.
Some things cannot be exported: files that were sent with --send, the lines of
--each, large standard input, and arguments that are not UTF-8. If a schedule
has any of these, the export exits 1, and you must complete the file by hand.`
