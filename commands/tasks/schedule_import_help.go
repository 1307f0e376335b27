package tasks

const scheduleImportHelp = `Converts CRONTAB (-: stdin; at most 1 MiB) to a file for hb schedule apply, and
prints that file. Each cron job becomes a schedule. The command needs no node
and changes nothing. If hb cannot convert a line, such as one with @reboot, it
gives the reason on stderr, keeps the line as a comment, and exits 1.

WHAT STAYS AS UNDER CRON

The jobs keep their times, in this machine's time zone unless CRON_TZ or --tz
names another. The import also keeps the crontab's comments and variables
(including SHELL). As in cron, the text after a % becomes the job's standard
input. The jobs start in the home directory. Debian's cron adds variables from
/etc/environment and /etc/default/locale; hb copies these variables from this
machine.

As under cron, a run may start while the previous one is still running. A run
that fails or is interrupted is not retried. If a job is due while all members
that may run it are down, hb skips that run.

If MAILTO names somebody, the job passes its output to /usr/sbin/sendmail. A
failure of sendmail does not make the job fail. hb logs shows the output in any
case.

WHAT DIFFERS FROM CRON

hb prints on stderr which lines will behave differently than under cron.

A job may run on any suitable member, and not only on this machine, unless you
give --on or --all. If no slot is free when a job is due, the job waits.

JOBS WITH A USER

In /etc/crontab and in the files of /etc/cron.d, each line names a user. hb
recognises such a system crontab by its path, or by the user names in it. If hb
guesses wrong, give --system or --system=false.

If a line names a user, its job becomes a named task, which the members must
define. --tasks writes these definitions to a file, which you copy to
/etc/hb/hb.d on the members. Without --tasks, hb prints the definitions as
comments at the end of its output.

The lines of a user's crontab name no user. With --user NAME, they become named
tasks of that user. Without --user, each becomes a plain command, which runs as
the user hb, and only on members with allow_exec = true.

With --keep-users, hb creates no named tasks. Each job becomes a plain command
that runs as the user in its crontab line, as with hb run --user. You then need
not copy definitions to the members, but the members need allow_exec = true.
Only an administrator can apply such a file. To import one user's crontab in
this way, add --user NAME.

A job's variables and input may contain passwords. For a named task they go into
the --tasks file, which hb then makes readable only by its owner. For a plain
command without a user, they are part of the schedule, and other users can read
them; see the key "owners_only" in hb.toml(5).

BACKGROUND PROCESSES

A named task leaves its background processes running, as cron does. Redirect
their output, as with >/dev/null 2>&1. Otherwise they may prolong the run, or
get SIGPIPE when they write after its end.

With a plain command, no process outlives the run. If the crontab line itself
starts a background process, as with &, the run lasts until that process has
ended. But if a script starts the process, hb ends it at the end of the run.

NAMES, AND IMPORTING AGAIN

A job is named after its program and a checksum of its line, like rsync-5f0c1e.
With --keep-users, the name also has the job's user. The name does not depend on
the rest of the crontab. So if you import the same line from two crontabs, the
cluster gets only one schedule for it. You may change the names before you apply
the file.

If you edit a line and import the crontab again, the job gets a new name. The
old schedule stays in the cluster, and hb schedule apply points it out. To have
old schedules removed automatically, import with --group. When you apply a later
import with the same group, hb removes the old schedules of that group. Jobs in
different groups never get the same name.

The jobs of a system crontab are an exception, unless you give --group or
--keep-users. Their names consist of the crontab's file name, the NODE of --on
if you give one, and a number. They form a group automatically, so a later
import of a file with the same name replaces them. Use the same --tasks file for
each import, so that unchanged lines keep their numbers.

Examples:

    echo '30 2 * * * backup --all' >jobs
    hb schedule import jobs`
