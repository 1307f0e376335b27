package tasks

const scheduleApplyHelp = `Adds the schedules of FILE (-: stdin), replaces those that differ, and prints
each change:

    hb schedule apply --dry-run schedules.toml
    hb schedule apply schedules.toml

hb makes all changes in one step, or none of them. If FILE has an error, hb
exits 65. hb cannot make the changes in one step if they exceed 768 KiB, or if a
member runs a version older than 0.4. hb then warns and makes the changes one by
one, the removals first.

THE FILE

The keys of a schedule are the flags of hb schedule add. Without the key "tz",
the times of a schedule are UTC. The key "command" is either a list of words, or
one line for /bin/sh:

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

If a schedule has the key "each" and its command is a line for the shell, {} is
safe to use in that line. The shell gets the text that replaces {} as data, and
never runs it as code.

Instead of the key "command", you can write task = "NAME" for a named task, or
script = "FILE". Both take their arguments from args = ["ARG"]. stdin = "TEXT"
sets the task's standard input. Paths of files are relative to the file of
schedules. Like git, hb records only the contents of these files and their
executable bit. It ignores their other permissions and their timestamps.

REPLACING AND REMOVING SCHEDULES

A schedule that you replace becomes yours, and hb warns if it was another
user's. A paused schedule stays paused.

If you delete a schedule from the file, it stays in the cluster, unless the file
has the key "group". With that key, hb removes every schedule of the same group
that the file no longer has. A schedule belongs to at most one group. With
owners_only = true in hb.toml, hb never removes the schedules of other users. hb
refuses a file without any schedule.

If a schedule has replaces = ["NAME"], hb removes the schedule NAME, provided
that NAME exists and has no group. hb schedule import uses this key to remove a
duplicate that an earlier import of the same crontab line may have created under
another name.

CHECKING AND EXPORTING

--dry-run prints what would change, changes nothing, and exits 1 if there are
differences. It reports the same errors as applying the file would.

hb schedule list --toml prints the current schedules as such a file. The file
cannot hold sent files, the lines of --each, large input, or words that are not
UTF-8. If a schedule has any of these, hb schedule list --toml exits 1, and you
must complete the file by hand.`
