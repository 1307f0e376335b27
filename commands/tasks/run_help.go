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

A member accepts any command only if its hb.toml has allow_exec = true, or its
node runs with --dev. If no member does, hb refuses CMD.

CMD runs without a shell, in the directory /. It runs as the user hb if root
runs the node, and otherwise as the user who runs the node. It does not get the
environment of your shell. It gets PATH, HOME, USER, LOGNAME, SHELL, LANG, the
variables of --env, and HB_TASK_ID, HB_ATTEMPT, HB_FENCE (a fencing token),
HB_NODE and HB_NODE_ID.

Other users can see CMD, and by default also --env, --key and --script. Keep
passwords in secrets; hb help set shows how.

When CMD ends, the processes that it left running get SIGTERM, and SIGKILL after
the grace period; hb says so. A logger that reads a pipe has 10 seconds first. To
start a process that stays, like a server, define a task with keep_children =
true in hb.toml(5). Setuid programs such as sudo and sendmail get no privileges,
unless allow_setuid there allows it.

YOUR DIRECTORY AND ENVIRONMENT

With --here, CMD runs in your current directory, which the members must share.
It gets your umask, and each of these variables that you have set:

` + taskopt.HereVariables + `

--env NAME passes on another variable. If OMP_NUM_THREADS is not set, hb sets it
to the number of processors in --need cpus, rounded up. If a member lacks the
directory, up to three other members try. To write there, tasks usually need
run_as = "submitter" in hb.toml; see hb-batch(7). --here, --cwd, --env and
--all-env do not apply to the command of --on-failure.

--all-env passes on your whole environment, as sbatch does, with exported shell
functions such as module. Other users cannot list these variables, and the task
runs on workers only with --pool. --env takes precedence. These variables are
not passed on:

` + taskopt.LocalVariables + `

If a task submits another task, neither flag passes on the OMP_NUM_THREADS that
hb has set for the first task.

NAMED TASKS

hb run NAME runs the command that is defined under [tasks.NAME] in hb.toml, on
one of the members that define it. The definition also gives the user and the
limits. If the definition has args = true, each ARG is added to the command.
--here, --env and --cwd are not allowed. hb tasks defined lists the names.

WHEN A TASK STARTS

A task with --after starts once the tasks that it names have succeeded.
If one of them does not succeed, hb cancels the task, and with it the tasks that
wait for it. If one has failed already, hb refuses the task. --after-ended waits
until tasks have ended, whatever their result. --at waits for a time of day, by
the clock of the machine where you type it. --in waits for a duration:

    a=$(hb submit -- extract)
    b=$(hb submit --after $a -- load)    # no ID if extract has failed already
    hb submit --after-ended ${b:-$a} --at 22:00 -- report
    hb submit --in 2h -- remind

MEMORY, PROCESSORS AND GPUS

--need reserves memory, processors and whatever else members declare
in hb.toml, like has = {gpu = 2} under [node]. The task waits until one member
has all of it free. It cannot use more memory and processors than it has
reserved. --at-most db=5 lets at most five tasks with the key db run at once in
the whole cluster:

    hb run --need gpu=1,mem=16G -- train
    hb run --at-most db=5 -- import

HB_GPU (like 0,1), HB_MEM (in bytes) and HB_CPUS tell the task what it has
reserved. CUDA_VISIBLE_DEVICES also names its GPUs. In a task without a GPU, that
variable hides the GPUs that other tasks hold at its start. The numbers are
CUDA's; on a machine with different kinds of cards, nvidia-smi may use others.

hb refuses a task that needs more than any member has. --dry-run shows what is
reserved on each member, and hb tasks show says why a task waits.

ONE COMMAND FOR EACH LINE OF A FILE

--each runs CMD once for each line of a file. As many run
at the same time as the cluster has room for, or as --parallel says:

    ls *.log | hb run --each - --send {} --fetch {}.gz -- gzip {}

In CMD, --send and --fetch, {} stands for the line, {.} for the line without its
extension, {/} for its file name, {//} for its directory, {/.} for its file name
without extension, and {#} for its number. If CMD has none of these, hb adds the
line as its last argument. The line is also in HB_ARRAY_ITEM.

No shell interprets the line. To use it safely in a shell command, write
sh -c 'COMMAND' sh {} and refer to it as "$1".

Empty lines are skipped, and get no number. A file can have up to 100,000 lines;
if it has none, hb runs nothing, prints no ID and exits 0. hb replaces every {},
also that of find -exec: put a command that needs its own into a --script.

hb prints the output of a line in one piece when its command has ended, or with
--keep-order in the order of the file. --json prints a document for each line.
If the command fails for a line, hb still runs it for the others, unless
--max-failures says otherwise, and exits with the highest exit code. hb tasks
retry --failed ID runs the failed lines again, and hb fetch gets their files.

SENDING FILES

With --send or --fetch each attempt runs in a new directory that holds
only what you send. --send copies files and directories with their permissions,
times, holes and symbolic links. A file keeps its path, such as in/a.wav. A
file from outside the current directory keeps only its last name.
--send FILE:NAME gives FILE another name. If you send ., .. or DIR/., hb copies
the contents of that directory.

hb refuses devices, pipes, sockets, and links that lead out of what you send. The
files can have up to 64 GiB together. Each member gets them only once, from any
member that has them. If you send them again, only the changed files travel.

--exclude leaves files out of --send and --fetch. A pattern without a slash
matches a name at any depth. A pattern with a slash matches a path in the task's
directory. *, ?, [a-z], [!a-z] and [[:digit:]] work as in rsync. Unlike in rsync,
build/ also matches a file; '**/build/*' matches only what directories contain.

FETCHING FILES

--fetch PATH copies a file or directory that the task leaves in its directory to
the same path here, whatever the exit code is. PATH may be a pattern, like
'out/*.csv' or '**/*.csv'. Before the task starts, hb creates the directories
that lead to PATH, such as out.

--fetch PATH:TO copies to TO instead. TO is a directory if it ends in a slash,
and - prints the file.

With --all, --array or --each, the files of each element go into a directory
that is named after its member or number: out/a.mp3 becomes 3/out/a.mp3, or with
the directory TO it becomes TO/3/a.mp3. With --each, hb adds no such directory if
the flag contains {} or a similar placeholder. hb refuses to write two results to
one place.

If the member that has the files is down, hb waits half a minute for it. You can
copy the files later with hb fetch. hb help fetch says when a fetch replaces a
file of yours.

EXIT CODES

hb run exits with the exit code of CMD, or with 128 plus the number
of the signal that ended CMD. It exits 124 if CMD reached its time limit, 143 if
the task was cancelled, 126 if CMD cannot be executed, and 127 if CMD is not
found.

Exit code 125 means that hb itself has failed: it could not start CMD, it does
not know the result, or the task succeeded but some of its output is missing. A
message says which. (hb submit has a code for each reason why hb refuses a
task.)

--timeout limits only how long hb waits: after it hb exits 125, and the task
continues. To end the task after some time, use --time-limit.

OUTPUT

If CMD prints faster than you read, its member keeps the rest on disk. Beyond the
limits in hb help logs, some of that output is lost. With --no-truncate nothing
is lost: hb pauses CMD until you have read its output, or until half a minute
after nobody reads it any more.

If an attempt fails or its member is lost, and another attempt starts, hb says
so on stderr. With --last-attempt stdout has only the output of the last
attempt.

With --json hb prints only the record of the task, once the task has ended. It
has the last 4 KiB of each stream; "tail_truncated" is true if there may be
more. With --all or --array the record has the stdout and stderr of each
element, up to 1 MiB each; "truncated" is true if there was more. After
--timeout it has what has arrived by then.

SIGNALS

The first ^C cancels the task and waits for its end; the second ends hb
at once and leaves the task alone. Either way hb ends by SIGINT (130), so that a
bash script stops too. SIGTERM and SIGHUP end hb but not the task (125). The
task also continues while ^Z stops hb, and when nobody reads hb's output any
more (141), as in hb run -- yes | head -1. hb tasks lists such tasks, and hb
tasks cancel ends them. hb ignores SIGHUP and SIGINT if its caller does, as with
nohup.`
