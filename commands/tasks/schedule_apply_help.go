package tasks

const scheduleApplyHelp = `Makes the cluster's schedules match FILE, or stdin if FILE is -. hb adds the new
schedules, replaces the changed ones, and prints each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

If FILE has an error, hb changes nothing and exits 65. Normally hb makes all
changes in one atomic step. That is impossible if the changes exceed 768 KiB.
In that case hb warns, and makes the changes one by one.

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

With the key "each", {} stands for the current line of the list. You can safely
use {} even in a shell command: the shell never runs the line as code.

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
change that, set the key "group", as in the example above. All schedules in the
file then belong to that group. When you apply the file, hb removes any schedule
of the group that is no longer in the file. A schedule belongs to at most one
group.

A file with partial = true holds only a part of its group, so the rest stays.
hb schedule show --toml writes that key if the group has other schedules.

hb never removes the schedules of other users, unless hb.toml has
owners_only = false. hb refuses a file without any schedule, so you cannot empty
a whole group by accident.

If you import a crontab again, an unchanged job may get a new name, for example
because you have added --group. The import therefore lists the job's possible
old names in the key replaces = ["NAME"]. When you apply the file, hb removes
the old schedule NAME, so that the job does not run twice. But hb keeps the old
schedule if it belongs to another group.

If an old name may hold a password, the import writes only its checksum, as in
replaces = ["*-5f0c1e"]. That stands for every imported name with this checksum.
The output and the events of the removal then show only the checksum, too.

FILES FROM CRONTABS

hb schedule import writes the name of its machine into the key "origin", and the
schedules keep it. If a file would remove or replace a schedule of another
origin, hb changes nothing and exits 65. So give each crontab its own --group.
A file with neither a group nor an origin may replace any schedule.

To deploy the same crontab from another machine, keep its group, and set "origin"
in the new file to the name that the refusal gives. A new group would run the
jobs twice. The table of a single schedule may also have the key "origin". It
overrides the "origin" at the top of the file. hb schedule list --toml writes
that key if the schedules have different origins.

A schedule has no origin if it was not imported, or was applied while a member
ran hb 0.12 or older. An imported file may remove or replace such a schedule
only if "on" names the file's origin, or if "on" and "all" are as in the file.
If neither side names a machine, the schedule must also have been applied on the
file's origin or on this node.

hb also refuses to remove one machine's imported job in favour of other jobs for
another machine. That happens if you import two machines' crontabs in one place.

CHECKING AND EXPORTING

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. It reports the same errors as applying the file would.

Like hb schedule add, hb refuses an option that would not do what it says, such
as an --on-failure that no member may run. But hb schedule apply and
hb schedule edit accept such an option if the stored schedule already has it.

To export the current schedules in this format, run hb schedule list --toml.
Some things cannot be exported: files that were sent with --send, the lines of
--each, large standard input, and arguments that are not UTF-8. If a schedule
has any of these, the export exits 1, and you must complete the file by hand.`
