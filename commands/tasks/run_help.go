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
hb tasks lists tasks.

HOW THE COMMAND RUNS

A member runs arbitrary commands only if its hb.toml has allow_exec = true, or
its node runs with --dev. If there is no such member, hb refuses CMD.

CMD runs without a shell, in the directory /. It runs as the user hb if root
runs the node, and otherwise as the user who runs the node. It does not get the
environment of your shell. It gets PATH, HOME, USER, LOGNAME, SHELL, LANG, the
variables of --env, and HB_TASK_ID, HB_ATTEMPT, HB_FENCE (a fencing token),
HB_NODE and HB_NODE_ID.

Other users can see CMD, and by default also --env, --key and --script. Keep
passwords in secrets; hb help set shows how.

When CMD ends, the processes that it left running get SIGTERM, and SIGKILL after
the grace period; hb says so. A process that is still reading from a pipe, such
as a logger, first gets 10 seconds to finish. To start a process that stays,
like a server, define a named task with keep_children = true in hb.toml(5).
Setuid programs such as sudo and sendmail get no privileges, unless the key
"allow_setuid" in hb.toml allows that.

YOUR DIRECTORY AND ENVIRONMENT

With --here, CMD runs in your current directory, which the members must share.
It gets your umask, and each of these variables that you have set:

` + taskopt.HereVariables + `

--env NAME passes on another variable. If OMP_NUM_THREADS is not set, hb sets it
to the number of processors in --need cpus, rounded up. If your directory does
not exist on the chosen member, hb tries up to three other members. To write to
your directory, tasks usually need run_as = "submitter" in hb.toml; see
hb-batch(7). --here, --cwd, --env and --all-env do not apply to the command of
--on-failure.

--all-env passes on your whole environment, as sbatch does, with exported shell
functions such as module. Other users cannot list these variables. A task with
--all-env runs on a worker only if you give --pool. If --env sets the same
variable, --env wins. These variables are not passed on:

` + taskopt.LocalVariables + `

If a task submits another task with --here or --all-env, the new task does not
inherit an OMP_NUM_THREADS that hb itself has set.

NAMED TASKS

hb run NAME runs the command that is defined under [tasks.NAME] in hb.toml, on
one of the members that define it. The definition also gives the user and the
limits. If the definition has args = true, each ARG is added to the command.
You cannot use --here, --env or --cwd with a named task. hb tasks defined lists
the names.

WHEN A TASK STARTS

A task with --after starts once the tasks that it names have succeeded. If one
of those tasks does not succeed, hb cancels the waiting task, and in turn all
tasks that wait for it. If one of them has failed already when you submit, hb
refuses the new task. --after-ended waits until tasks have ended, whatever their
result. --at waits for a time of day, by the clock of the machine where you type
it. --in waits for a duration:

    a=$(hb submit -- extract)
    b=$(hb submit --after $a -- load)    # no ID if extract has failed already
    hb submit --after-ended ${b:-$a} --at 22:00 -- report
    hb submit --in 2h -- remind

MEMORY, PROCESSORS AND GPUS

--need reserves memory, processors, and anything else that members declare in
hb.toml. For example, the line has = {gpu = 2} under [node] declares two GPUs.
The task waits until all these resources are free on one member. The task cannot
use more memory and processors than it has reserved. --at-most db=5 lets at most
five tasks with the key db run at once in the whole cluster:

    hb run --need gpu=1,mem=16G -- train
    hb run --at-most db=5 -- import

HB_GPU (like 0,1), HB_MEM (in bytes) and HB_CPUS tell the task what it has
reserved. CUDA_VISIBLE_DEVICES also names its GPUs. For a task that has reserved
no GPU, hb sets that variable so that the task cannot see the GPUs that are
reserved for other tasks when it starts. The GPUs are numbered as in CUDA. On a
machine with different kinds of cards, nvidia-smi may number them differently.

hb refuses a task that needs more than any member has. --dry-run shows what is
reserved on each member, and hb tasks show says why a task waits.

ONE COMMAND FOR EACH LINE OF A FILE

--each runs CMD once for each line of a file. hb runs as many lines at the same
time as the cluster has room for, unless --parallel sets a limit:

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

hb prints the output of a line in one piece when its command has ended, or with
--keep-order in the order of the file. --json prints a document for each line.
If the command fails for one line, hb still runs it for the other lines, unless
--max-failures says otherwise. hb run exits with the highest exit code of all
lines. hb tasks retry --failed ID runs the failed lines again, and hb fetch gets
their files.

SENDING FILES

With --send or --fetch each attempt runs in a new directory that holds only what
you send. --send copies files and directories with their permissions, times,
holes and symbolic links. A file keeps its path, such as in/a.wav. A file from
outside the current directory arrives under its base name. --send FILE:NAME
gives FILE another name. If you send ., .. or DIR/., hb copies the contents of
that directory.

hb refuses devices, pipes, sockets, and links that lead out of what you send.
The files can have up to 64 GiB together. Each member gets them only once, from
any member that has them. If you send the same files again, hb transfers only
those that have changed.

--exclude leaves files out of --send and --fetch. A pattern without a slash
matches a name at any depth. A pattern with a slash matches a path in the task's
directory. *, ?, [a-z], [!a-z] and [[:digit:]] work as in rsync. Unlike in
rsync, the pattern build/ also matches a file called build. To match only the
contents of directories called build, write '**/build/*'.

FETCHING FILES

--fetch PATH copies a file or directory that the task leaves in its directory to
the same path on your machine, even if the task has failed. PATH may be a
pattern, like 'out/*.csv' or '**/*.csv'. Before the task starts, hb creates the
directories that lead to PATH, such as out.

--fetch PATH:TO copies to TO instead. If TO ends in a slash, it is a directory.
If TO is -, hb prints the file.

With --all, --array or --each, the files of each element go into a directory
that is named after the element's member or number. For element 3, out/a.mp3
arrives as 3/out/a.mp3, or as TO/3/a.mp3 if TO is a directory. If you use --each
and the path of --fetch contains {} or a similar placeholder, each line has its
own path already, so hb adds no such directory. hb refuses to write two results
to one place.

If the member that has the files is down, hb waits half a minute for it. You can
copy the files later with hb fetch. With --replicate, other members get a copy
of the files that --fetch names. hb help fetch says when a fetch replaces a file
of yours.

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

If CMD prints faster than you read, its member keeps the rest on disk. If that
output exceeds the limits that hb help logs describes, some of it is lost. With
--no-truncate, hb pauses CMD instead, until you have read its output. If nobody
is reading any more, CMD continues after half a minute.

If an attempt fails or its member is lost, and another attempt starts, hb says
so on stderr. With --last-attempt stdout has only the output of the last
attempt.

With --json hb prints only the record of the task, once the task has ended. The
record has the last 4 KiB of stdout and of stderr. Its key "tail_truncated" is
true if there may be more. With --all or --array the record has the stdout and
stderr of each element, up to 1 MiB each, and the key "truncated" is true if
there was more. If --timeout runs out first, the record has the output that has
arrived by then.

SIGNALS

The first ^C cancels the task, and hb waits until the task has ended. A second
^C ends hb at once, without waiting. The task is still cancelled, provided that
the request has already reached the cluster. In both cases hb ends by SIGINT
(exit code 130), so that a bash script stops too.

SIGTERM and SIGHUP end hb with exit code 125, but the task continues. The task
also continues while ^Z stops hb. If nobody reads hb's output any more, as in hb
run -- yes | head -1, hb exits 141 and the task continues, too. hb tasks lists
such tasks, and hb tasks cancel ends them. If you start hb with SIGHUP or SIGINT
ignored, as nohup does, hb keeps ignoring that signal.`
