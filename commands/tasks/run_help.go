package tasks

import "hb/commands/tasks/taskopt"

const runHelp = `Runs CMD on the member that should finish it first, prints its output while it
runs, and exits with its exit code:

    hb run -- uname -a
    hb run --all --fold -- uname -r
    hb run --send words.txt --fetch sorted.txt -- sort words.txt -o sorted.txt

hb run does the same as hb submit --wait: it stores a task in the replicated
log, waits for the task to end, and prints its output meanwhile. If the member
that runs the task fails, another member runs it again, unless you give --once.

HOW THE COMMAND RUNS

A member runs arbitrary commands only if its hb.toml has allow_exec = true, or
its node runs with --dev. If there is no such member, hb refuses CMD.

CMD runs without a shell, in the directory /. If the node runs as root, CMD runs
as the user hb. Otherwise CMD runs as the same user as the node. CMD does not
get the environment of your shell. It gets PATH, HOME, USER, LOGNAME, SHELL,
LANG, the variables of --env, and HB_TASK_ID, HB_ATTEMPT, HB_FENCE (a fencing
token), HB_NODE and HB_NODE_ID.

Other users can see CMD. By default they can also see what you pass with --env,
--key and --script. So store passwords as secrets instead (see hb help set).

When CMD ends, the processes that it left running get SIGTERM, and SIGKILL after
the grace period; hb says so. A process that is still reading from a pipe, such
as a logger, gets 10 seconds to finish before the SIGTERM. To start a process
that stays, like a server, define a named task with keep_children = true in
hb.toml(5). Setuid programs such as sudo and sendmail get no privileges, unless
the key "allow_setuid" in hb.toml allows that.

YOUR DIRECTORY AND ENVIRONMENT

With --here, CMD runs in your current directory, which must be on a file system
that the members share. CMD also gets your umask, and each of these variables
that you have set:

` + taskopt.HereVariables + `

To pass on any other variable, add --env NAME. If you have not set
OMP_NUM_THREADS, hb sets it to the number of processors that you reserve with
--need cpus=N, rounded up. If your directory does not exist on the chosen
member, hb tries up to three other members. To write to your directory, tasks
usually need run_as = "submitter" in hb.toml; see hb-batch(7). The --on-failure
command is not affected by --here, --cwd, --env or --all-env.

--all-env passes on your whole environment, as sbatch does. That includes
exported shell functions, such as "module". Other users cannot see the variables
that --all-env passes on. A task with --all-env runs on a worker only if you
give --pool. A value that you set with --env overrides the value from your
environment. --all-env leaves out these variables:

` + taskopt.LocalVariables + `

NAMED TASKS

hb run NAME runs the command that is defined under [tasks.NAME] in hb.toml, on
one of the members that define it. The definition also gives the user and the
limits. If the definition has args = true, each ARG is added to the command. You
cannot use --here, --env or --cwd with a named task. To list the names, run hb
tasks defined.

WHEN A TASK STARTS

A task with --after starts once the tasks that it names have succeeded. If one
of those tasks does not succeed, hb cancels the waiting task, and in turn all
tasks that wait for it. If you name a task in --after that has already failed,
hb refuses the new task. --after-ended waits until tasks have ended, whatever
their result. --at delays the start until a time of day, in the local time of
the machine where you type the command. --in waits for a duration:

    a=$(hb submit -- extract)
    b=$(hb submit --after $a -- load)    # no ID if extract has failed already
    hb submit --after-ended ${b:-$a} --at 22:00 -- report
    hb submit --in 2h -- remind

MEMORY, PROCESSORS AND GPUS

--need reserves memory, processors, and anything else that members declare in
hb.toml. For example, the line has = {gpu = 2} under [node] declares two GPUs.
The task waits until all these resources are free on one member. The task cannot
use more memory and processors than it has reserved.

--at-most limits how many tasks use a shared resource, such as a database. If
you submit tasks with --at-most db=5, at most five of them run at once in the
whole cluster. db is any name that you choose:

    hb run --need gpu=1,mem=16G -- train
    hb run --at-most db=5 -- import

HB_GPU (like 0,1), HB_MEM (in bytes) and HB_CPUS tell the task what it has
reserved. If a named task has lower limits, HB_MEM and HB_CPUS hold those.
CUDA_VISIBLE_DEVICES also names its GPUs. A task that has reserved no
GPU sees the GPUs that were free when it started. The GPUs are numbered as in
CUDA. On a machine with different kinds of cards, nvidia-smi may number them
differently.

hb refuses a task that needs more than any member has. --dry-run shows what is
reserved on each member. To see why a task waits, run hb tasks show ID.

ONE COMMAND FOR EACH LINE OF A FILE

--each runs CMD once for each line of a file. hb runs as many of these commands
at once as the cluster has room for, unless --parallel sets a limit:

    ls *.log | hb run --each - --send {} --fetch {}.gz -- gzip {}

In CMD, --send and --fetch, {} stands for the line, {.} for the line without its
extension, {/} for its file name, {//} for its directory, {/.} for its file name
without extension, and {#} for its number. If CMD has none of these, hb adds the
line as its last argument. The line is also in HB_ARRAY_ITEM.

No shell interprets the line. To use it safely in a shell command, write
sh -c 'COMMAND' sh {} and refer to it as "$1".

Empty lines are skipped, and get no number. A file can have up to 100,000 lines.
If it has no lines, hb runs nothing, prints no ID and exits 0. hb replaces every
{} in CMD, even one that is meant for find -exec. If a command needs a {} of its
own, put that command into a --script.

hb prints each line's output in one piece, as soon as that line's command has
ended. With --keep-order, the pieces appear in the order of the file. --json
prints one JSON object for each line of the file. If the command fails for one
line, hb still runs it for the other lines, unless --max-failures says
otherwise. hb run exits with the highest exit code of all lines. To repeat the
failed lines, run hb tasks retry --failed ID, and then get their files with hb
fetch.

SENDING FILES

With --send or --fetch each attempt runs in a new directory that holds only what
you send. --send copies files and directories. It preserves permissions,
timestamps, symbolic links and sparse files. A file keeps its path, such as
in/a.wav. A file from outside the current directory arrives under its base name.
--send FILE:NAME gives FILE another name. If the path that you send is "." or
"..", or ends in "/.", hb copies the directory's contents instead of the
directory itself.

hb refuses to send devices, pipes and sockets, and symbolic links that point
outside the files that you send. The files can have up to 64 GiB together. Each
member downloads the files only once, from any member that already has them. If
you send the same files again, hb transfers only those that have changed.

--exclude leaves files out of --send and --fetch. A pattern without a slash
matches a name at any depth. A pattern with a slash matches a path in the task's
directory. *, ?, [a-z], [!a-z] and [[:digit:]] work as in rsync. Unlike in
rsync, the pattern build/ also matches a file called build. To match only the
contents of directories called build, write '**/build/*'.

FETCHING FILES

--fetch PATH copies a file or directory from the task's directory to the same
path on your machine. It does so when the task ends, even if the task has
failed. PATH may be a pattern, like 'out/*.csv' or '**/*.csv'. Before the task
starts, hb creates the parent directories of PATH in the task's directory: for
out/*.csv, it creates out.

--fetch PATH:TO copies to TO instead. If TO ends in a slash, it is a directory.
If TO is -, hb prints the file.

With --all, --array or --each, the files of each element go into a directory
that is named after the element's member or number. For element 3, out/a.mp3
arrives as 3/out/a.mp3, or as TO/3/a.mp3 if TO is a directory. But there is no
numbered directory if the --fetch path contains a placeholder of --each, such as
{}. hb refuses to write two results to one place.

If the member that has the files is down, hb waits half a minute for it, and
then gives up. Once the member is back, you can copy the files with hb fetch.
With --replicate, other members get a copy of the --fetch files. For what
happens to existing files, see hb help fetch.

EXIT CODES

hb run exits with the exit code of CMD, or with 128 plus the number
of the signal that ended CMD. It exits 124 if CMD reached its time limit, 143 if
the task was cancelled, 126 if CMD cannot be executed, and 127 if CMD is not
found.

Exit code 125 means that hb itself has failed: it could not start CMD, it does
not know the result, or the task succeeded but some of its output is missing. A
message on stderr gives the reason. If a script needs to know why hb has refused
a task, use hb submit, which has a separate exit code for each reason.

--timeout limits only how long hb waits. When that time is over, hb exits 125
and the task continues. To end the task after some time, use --time-limit.

OUTPUT

If CMD prints faster than hb run can pass the output on, the member that runs
CMD buffers the output on disk. If the buffer is full, some output is lost. For
the limits, see hb help logs. With --no-truncate, hb loses nothing, and instead
pauses CMD until you have read its output. If hb run exits meanwhile, CMD
resumes after half a minute.

If an attempt fails or its member is lost, and another attempt starts, hb says
so on stderr. With --last-attempt stdout has only the output of the last
attempt.

With --json hb prints only the record of the task, once the task has ended. The
record has the last 4 KiB of stdout and of stderr. Its key "tail_truncated" is
true if the task may have printed more than that. With --all or --array, the
record has up to 1 MiB of each element's stdout and stderr. The key "truncated"
is true if there was more. If --timeout runs out first, the record has the
output that has arrived by then.

SIGNALS

The first ^C cancels the task, and hb waits until the task has ended. A second
^C ends hb at once, without waiting. The task is still cancelled, provided that
the request has already reached the cluster. In both cases hb dies of SIGINT
(exit code 130), so a bash script that called hb stops too.

SIGTERM and SIGHUP end hb with exit code 125, but the task continues. The task
also continues while ^Z stops hb. If nobody reads hb's output any more, as in hb
run -- yes | head -1, hb exits 141 and the task continues, too. To end such a
task, find it with hb tasks and use hb tasks cancel. If you start hb with SIGHUP
or SIGINT ignored, as nohup does, hb keeps ignoring that signal.`
