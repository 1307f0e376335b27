package tasks

const scheduleImportHelp = `Converts CRONTAB (-: stdin; at most 1 MiB) to a file for hb schedule apply, and
prints that file. Each cron job becomes a schedule. The command needs no node
and changes nothing. If hb cannot convert a line, such as one with @reboot, it
gives the reason on stderr, keeps the line as a comment, and exits 1.

WHAT STAYS AS UNDER CRON

The jobs keep their times, in this machine's time zone unless CRON_TZ or --tz
names another. They keep their variables, SHELL, input after %, and comments,
and they start in the home directory. Debian's cron adds variables from
/etc/environment and /etc/default/locale; hb copies these variables from this
machine.

As under cron, runs may overlap, and no run is repeated. If a job is due while
all members that may run it are down, hb skips that run.

If MAILTO names somebody, the job passes its output to /usr/sbin/sendmail. A
failure of sendmail does not make the job fail. hb logs shows the output in any
case.

WHAT DIFFERS FROM CRON

hb prints on stderr which lines will behave differently than under cron. It also
says if cron would ignore the file because of its name, such as purge.dpkg-old.

Each job runs on one of the members that may run it, unless you give --on or
--all. A job waits for a free slot.

If the crontab line itself starts a process with &, the run lasts until that
process closes the job's output. Any other background process gets SIGPIPE if it
writes to the job's output after the run has ended.

JOBS WITH A USER

In /etc/crontab and in the files of /etc/cron.d, each line names a user. hb
recognises such a system crontab by its path, or by the user names in it. If hb
guesses wrong, give --system or --system=false.

A job with a user becomes a named task, which the members must define. --tasks
writes these definitions to a file, which you copy to /etc/hb/hb.d on the
members. Without --tasks, hb prints the definitions as comments at the end of
its output.

A job without a user becomes a plain command. It runs as the user hb, and only
on members with allow_exec = true; see hb.toml(5).

With --keep-users, a job with a user becomes a command that runs as that user,
as with hb run --user. The members then need allow_exec = true, and no
definitions. Only an administrator can apply such a file. To import one user's
crontab in this way, add --user NAME.

The variables and input of a named task stay in its definition. If there are
any, hb makes the file of --tasks readable only by its owner. The variables and
input of a plain command are part of its schedule, which other users can read;
see the key "owners_only" in hb.toml(5).

NAMES, AND IMPORTING AGAIN

A job is named after its program and a checksum of its line, like rsync-5f0c1e.
With --keep-users, the name also has the job's user. Variables and other lines
do not change the name, so equal lines of two crontabs become one job. You may
change the names before you apply the file.

If you edit a line and import the crontab again, the job gets a new name. The
old schedule stays in the cluster, and hb schedule apply points it out. To avoid
that, use --group. Each group has its own names, and applying a later import
with the same group removes the old schedules.

The jobs of a system crontab are named differently, unless you give --group or
--keep-users. Their names consist of the name of the file, the NODE of --on if
you give one, and a number. These jobs form a group automatically, so a later
import of a file with the same name replaces them. To let unchanged lines keep
their numbers, give --tasks the same file as in the last import.

Examples:

    echo '30 2 * * * backup --all' >jobs
    hb schedule import jobs`
