package tasks

const scheduleApplyHelp = `Makes the cluster's schedules match FILE (-: stdin). hb adds the schedules that
are new, replaces the schedules that have changed, and prints each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

hb makes all changes in one step, or none of them. If FILE has an error, hb
exits 65. hb cannot make the changes in one step if they exceed 768 KiB, or if a
member runs a version older than 0.4. hb then warns and makes the changes one by
one, the removals first.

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

In a schedule with the key "each", you can safely use {} even in a shell
command. The shell gets the text that replaces {} as data, and never runs it as
code.

Instead of the key "command", you can write task = "NAME" for a named task, or
script = "FILE". Both take their arguments from args = ["ARG"]. stdin = "TEXT"
sets the task's standard input.

The paths of scripts and other files to send are relative to the directory of
FILE. Like git, hb records only the contents and the executable bit of each file
that it sends. It ignores their other permissions and their timestamps.

REPLACING AND REMOVING SCHEDULES

If you replace a schedule, you become its owner. hb warns if it belonged to
another user. A paused schedule stays paused.

If you delete a schedule from the file, it stays in the cluster, unless the file
has the key "group". With that key, hb removes every schedule of the same group
that the file no longer has. A schedule belongs to at most one group. With
owners_only = true in hb.toml, hb never removes the schedules of other users. hb
refuses a file without any schedule.

If a schedule has the key replaces = ["NAME"], hb removes the old schedule NAME,
unless NAME belongs to a group. You will find this key in imported crontabs. It
keeps a job from running twice if an earlier import gave the job another name.

CHECKING AND EXPORTING

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. It reports the same errors as applying the file would.

To export the current schedules in this format, run hb schedule list --toml.
Some things cannot be exported: files that were sent with --send, the lines of
--each, large standard input, and arguments that are not UTF-8. If a schedule
has any of these, the export exits 1, and you must complete the file by hand.`
