package tasks

const scheduleImportHelp = `Converts CRONTAB to a file for hb schedule apply, and prints that file. Each
cron job becomes a schedule. CRONTAB can have up to 1 MiB. If you give - in its
place, hb reads the crontab from stdin. The command changes nothing. If hb
cannot convert a line, such as one with @reboot, it gives the reason on stderr,
keeps the line as a comment, and exits 1.

WHERE THE JOBS RUN

The jobs stay on this machine, as if you had given --on with the name of its
node. To choose otherwise, give --on NODE, --all or --anywhere. With --anywhere,
hb chooses a member for each run, so the jobs go on when a machine fails. If
this machine has no running node, or with --via or a forwarded socket, you must
give one of these three flags.

The key "origin" in the printed file names the machine on which you ran the
import. It is the name of that machine's node, or the host name if no node runs
there. hb schedule apply refuses to remove or replace the schedules of
another origin.

WHAT STAYS AS UNDER CRON

The jobs keep their times. The time zone is this machine's, unless CRON_TZ or
--tz names another. The import also keeps the crontab's comments and variables
(including SHELL). As in cron, the text after a % becomes the job's standard
input. The jobs start in the home directory. As on Debian, they also get the
variables in /etc/environment, /etc/default/locale and /etc/locale.conf. hb
reads these files once, during the import.

As under cron, a run may start while the previous one is still running. A run
that fails or is interrupted is not retried. If a job is due while all members
that may run it are down, hb skips that run. It waits up to a minute for a node
that only restarts, as in an upgrade.

If MAILTO names somebody, the job passes its output to /usr/sbin/sendmail. A
failure of sendmail does not make the job fail. hb logs shows the output in any
case.

WHAT DIFFERS FROM CRON

hb prints on stderr which lines will behave differently than under cron.

If no slot is free when a job is due, the job waits.

No job starts on a machine that is cut off or has a full disk, or while the
cluster has no majority. So leave in cron the jobs that repair their own machine
or watch hb. A job that has started outlasts an outage of up to an hour, unless
it gets an exclusive key, as described next.

LINES WITH A LOCK

If a whole line runs under an exclusive lock that does not wait, as with
flock -n, its schedule gets overlap = "skip". If the line exits with 0 when the
lock is held, as with flock -n -E 0, it keeps overlap = "allow", and the lock
itself turns further runs away.

Such a lock holds on one machine only. So with --anywhere or --on @leader, the
schedule always gets overlap = "skip", and an exclusive key. hb ends such a run
if its machine is cut off, or the cluster has no majority, for about ten
seconds. The next run starts only after that. Lines of one crontab that lock the
same file share their key, and wait for each other.

Do not give --anywhere if such a line keeps a program running, if jobs of
several crontabs share a lock, or if a script takes a lock, which hb does not
see.

A run that hangs under a lock stops its job for good, and no alert says so. To
hear of it, add time-limit to the schedule. With overlap = "skip", overdue-after
works, too.

JOBS WITH A USER

In /etc/crontab and in the files of /etc/cron.d, each line names a user. hb
recognises such a system crontab by its path, or by the user names in it. If hb
guesses wrong, give --system or --system=false.

If a line names a user, its job becomes a named task. The members need a
definition of each named task. With --tasks FILE, hb writes these definitions to
FILE. Copy that file to /etc/hb/hb.d on the members. Without --tasks, hb prints
the definitions as comments at the end of its output.

A personal crontab has no user field. With --user NAME, its jobs become named
tasks that run as NAME. Without --user, they become plain commands. These run
as the user who applies the file, or as the user hb if that is root. Plain
commands run only on members with allow_exec = true.

With --keep-users, hb creates no named tasks. Each job becomes a plain command,
and runs as the user that its line names. You then need not copy definitions to
the members, but the members need allow_exec = true. Only an administrator can
apply the resulting file. To use --keep-users with a personal crontab, name the
user with --user.

A job's variables and input may contain passwords. For a named task, hb writes
the variables and input to the --tasks file, which only its owner can read. For
other jobs, hb stores them in the schedule. With --keep-users, only
administrators can read them there. If a job has no user, so can the user who
applies the file. Other users can read them only if hb.toml says so, with the
keys owners_only and output under [socket].

Every reader sees a job's command. So if a line has an assignment, as in
PGPASSWORD=WORD pg_dump, hb moves the value into a variable, and writes
PGPASSWORD="$CRON_VALUE_1" pg_dump. hb also moves the values of assignments
that follow the words env, export and sudo.
A value stays in the command if the shell expands a part of it, or if the
assignment is inside a quoted command, as with sh -c. It also stays if it has
the quotes $'...'. hb warns if the name of such a variable suggests a secret.

BACKGROUND PROCESSES

If a job becomes a named task, its background processes outlive it, as under
cron. Redirect their output, for example with >/dev/null 2>&1. Otherwise the run
may not end until they exit, or they may get SIGPIPE when they write after the
run has ended.

If a job becomes a plain command, no process outlives the run. If the crontab
line itself starts a background process, for example with &, the run lasts until
that process exits. But if the line calls a script, hb kills whatever that
script leaves running.

NAMES, AND IMPORTING AGAIN

A job is named after its program and a checksum of its line, like rsync-5f0c1e.
If the job has a user, the name begins with that user. If two crontabs contain
the same line for the same machines, both imports give it the same name, so you
get only one schedule. You may change the names before you apply the file.

An assignment in front of the program never becomes part of the name. hb also
leaves passwords out when it computes the checksum: the password in a URL,
or the value of a variable like PGPASSWORD, MYSQL_PWD or DB_PASS. So if you
change a password and import the crontab again, the job keeps its name, and
replaces its schedule. Lines of one crontab that differ only in a password get
numbers in their order, like pg_dump-5f0c1e and pg_dump-5f0c1e-2. If such lines
are in separate crontabs, give each crontab a --group, or one job replaces the
other.

The checksum covers all other values, and the text after a %. So keep passwords
out of these, because a reader could use the name to test guesses.

hb 0.12 and earlier put assignments into a job's name and its checksum. To
replace such a schedule, import the unchanged line again, and apply the file.
With --tasks, name the same file as before, or import where a node runs. If the
line held a password, change the password afterwards, because earlier events and
tasks still show it.

If you edit anything else in a line and import the crontab again, the job gets a
new name. The old schedule stays in the cluster, and hb warns about it when you
apply the file. To have old schedules removed automatically, use the same
--group each time you import that crontab. Give each crontab its own group. With
separate groups, a line that is in two crontabs becomes two schedules.

The jobs of a system crontab are named after the file and their machine. For
example, the jobs of /etc/cron.d/db on web1 are called db-web1, db-web1-2, and
so on. With --all or --anywhere, they are called db and db-2. But with --group
or --keep-users, the jobs get names with checksums, as above.

The jobs of one system crontab form a group automatically, so a new import of
that crontab replaces the old schedules. Use the same --tasks file each time,
because hb looks up the jobs' earlier names in that file. An unchanged line then
keeps its name, such as db-2, even if you add or remove other lines.

Examples:

    echo '30 2 * * * backup --all' >jobs
    hb schedule import jobs`
