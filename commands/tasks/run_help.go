package tasks

import "hb/commands/tasks/taskopt"

const runHelp = `Runs CMD on the member that is likely to finish it first. hb prints the output
as it arrives, and exits with the exit code of CMD:

    hb run -- uname -a
    hb run --all --fold -- uname -r
    hb run --send words.txt --fetch sorted.txt -- sort words.txt -o sorted.txt

hb run is the same as hb submit --wait, except that it does not wait for a safety
copy of large files (see SENDING FILES). If the member that runs the task fails,
another member runs it again, unless you give --once.

HOW THE COMMAND RUNS

A member runs arbitrary commands only if its hb.toml has allow_exec = true, or
its node runs with --dev. If there is no such member, hb refuses CMD.

CMD runs without a shell, in the directory /. It runs as you, so only a member
that has your account takes it. Root's commands run as the user hb, and so do
all commands on a worker. If a node does not run as root, commands run as the
node's user there. The key run_as in hb.toml(5) changes these rules.

CMD does not get the environment of your shell. It gets PATH, HOME, USER,
LOGNAME, SHELL, LANG, and whatever you set with --env. hb also sets HB_TASK_ID,
HB_ATTEMPT, HB_FENCE (a fencing token), HB_NODE and HB_NODE_ID.

Other users can see CMD and your --key, so put no password in them. By default
they cannot see your variables, script, input, output or files. See
hb-security(7).

If CMD leaves processes behind, hb stops them and tells you. They get SIGTERM,
and then SIGKILL after the grace period. One of them may be a logger that has
not yet read all its input. So if a process reads from a pipe, hb gives it 10
seconds to finish before SIGTERM. To start a server that outlives its task,
define a named task with keep_children = true in hb.toml(5).

Setuid programs such as sudo and sendmail gain no privileges in a task. To
change that, see "allow_setuid" in hb.toml(5). "hb help batch program" lists all
differences from a shell or a systemd service.

--user changes only the user, the groups, HOME, USER and LOGNAME. For the user's
shell, limits and XDG_RUNTIME_DIR, use hb exec. It is made for the commands that
an administrator would otherwise run over ssh.

STANDARD INPUT

hb passes its own standard input on to CMD only if you give --stdin. Without that
flag, hb runs nothing and exits 64 if its standard input is one of these:

  - a regular file with data, of which nothing has been read
  - a pipe that only hb reads, if it has data or is still open after 5 seconds

To run CMD without such input, add </dev/null. hb only warns of data in input
that it shares with its caller: a loop's input, or a pipe that the calling shell
has too.

The input of a session, as under ssh, stays open even if nothing is sent. So hb
waits half a second for data there, and then runs CMD. If data arrives while CMD
runs, hb exits 65 instead of 0. ssh -n avoids that wait.

YOUR DIRECTORY AND ENVIRONMENT

With --here, CMD runs in your current directory, which must be on a file system
that the members share. CMD also gets your umask, and each of these variables
that you have set:

` + taskopt.HereVariables + `

To pass on any other variable, add --env NAME. If you give --here and
--need cpus=4, hb sets OMP_NUM_THREADS to 4, unless you have set it yourself. A
fraction is rounded up, so cpus=1.5 gives 2.

If your directory does not exist on the chosen member, hb tries up to three
other members. Root's tasks run as the user hb, who usually cannot write to that
directory, so root may need --user root.

--here, --cwd, --env and --all-env apply to CMD, but not to the command that you
give with --on-failure.

--all-env passes on your whole environment, as sbatch does. That includes
exported shell functions, such as "module". Other users cannot see the variables
that --all-env passes on. To override one of them, use --env. --all-env leaves
out these variables:

` + taskopt.LocalVariables + `

NAMED TASKS

A member can define a task in its hb.toml, under [tasks.NAME]. The definition
sets the command, the user and the limits. "hb run NAME" runs that task on one
of the members that define it. If the definition has args = true, hb appends
your ARGs to the command. You cannot use --here, --env or --cwd with a named
task. "hb task defined" lists the names.

WHEN A TASK STARTS

With --after ID, your task starts once the task with that ID has succeeded. If
that other task does not succeed, hb cancels yours, and also any task that is
waiting for yours. If the other task has already failed, hb refuses your
submission, unless a retry has succeeded in its place, or still may. With
--after-ended ID, your task starts when the other task has ended, whatever the
result. --from also passes on the other task's files; see TAKING THE RESULTS OF
OTHER TASKS.

--at starts the task at a time of day, in the time zone of the machine where you
type the command. --in starts it after a delay:

    a=$(hb submit -- extract)
    b=$(hb submit --after $a -- load)    # no ID if extract has failed already
    hb submit --after-ended ${b:-$a} --at 22:00 -- report
    hb submit --in 2h -- remind

No task waits for a machine that has left or was forgotten. A task with --on
fails when its machine leaves, and a task with --all fails if no member has run
it. A task with --where or --pool goes on waiting, because a suitable machine
may still join.

With --all, one machine holds up no other, unless you ask for an order with
--parallel, --drain, --exclusive, --at-most or a schedule's --overlap queue. A
schedule skips only the machines on which it still runs. A machine that has
taken no tasks for ten seconds, as with a full disk, counts as down.

With --all, --check runs a second command on each machine on which CMD has
succeeded. ROLLOUTS in hb help exec has its rules, and describes the lists of
machines that hb prints after a failure. Under hb run, the check waits for a
slot, and --exclusive covers only one machine's command or check at a time.
With --drain, the check does not get --cwd and --env, and only --time-limit ends
one that hangs. With --check, --on NODE counts as a list of one machine.

MEMORY, PROCESSORS AND GPUS

--need reserves memory, processors or other resources for a task. A member
declares its other resources in hb.toml: "has = {gpu = 2}" under [node] means
two GPUs. The task waits until one member has room for all that it needs. The
task cannot use more memory or processors than it has reserved.

If other programs leave the task too little memory on one member, it waits up
to two minutes for a member on which they leave enough. After that, or if there
is no such member, it starts once no other task has reserved memory there, and
hb says that memory was short. "hb help batch memory" has the rules.

--at-most limits how many tasks use a shared resource, such as a database. If
you submit tasks with --at-most db=5, at most five of them run at once in the
whole cluster. You can choose any name in place of db:

    hb run --need gpu=1,mem=16G -- train
    hb run --at-most db=5 -- import

HB_GPU (like 0,1), HB_MEM (in bytes) and HB_CPUS tell the task what it has
reserved. If you reserve more than a named task's definition allows, HB_MEM and
HB_CPUS show the definition's limits instead.

CUDA_VISIBLE_DEVICES lists the task's GPUs, too. A task that has reserved no GPU
can still use those that were free when it started. The variable hides the
others. hb numbers the GPUs as CUDA does. On a machine with different kinds of
cards, nvidia-smi may show other numbers.

hb refuses a task that needs more than any member has. --dry-run shows what is
reserved on each member. "hb task show ID" says why a task is waiting.

ONE COMMAND FOR EACH LINE OF A FILE

--each runs CMD once for each line of a file. hb runs as many of these commands
at once as the cluster has room for, unless --parallel sets a limit:

    ls *.log | hb run --each - --send {} --fetch {}.gz -- gzip {}

You can use these placeholders in CMD, and in the paths of --send and --fetch:

    {}     the line                       in/a.wav
    {.}    without its extension          in/a
    {/}    its file name                  a.wav
    {//}   its directory                  in
    {/.}   file name without extension    a
    {#}    the line's number              1

If CMD has no placeholder, hb adds the line as the last argument. The line is
also in the variable HB_ARRAY_ITEM. A named task gets the line only in that
variable, unless you give it an argument with a placeholder.

In the script of sh -c, bash -c and the like, a placeholder is plain text, with
or without quotes around it. So sh -c 'gzip <{} >{}.gz' works for any file name.
The script keeps its own $0, $1 and "$@". To run each line as a command, write
sh -c {} with nothing else in the script. A program that starts a shell itself,
like ssh or su -c, still reads the line as code. So do eval and the arithmetic of
bash, as in $(({} + 1)); use them only with lines that you trust.

hb replaces every {} in CMD, even one that is meant for find -exec. To keep a
literal {}, put the command into a file and run it with --script.

Empty lines are skipped, and get no number. A file can have up to 100,000 lines.
If the file is empty, hb runs nothing, prints no ID and exits 0. Unlike xargs,
hb reads its input to the end before it starts the first command.

If each line sends its own files, the lines with large files start first, on the
fastest members. Lines whose files are of about equal size keep their order. With
--keep-order, --parallel, --max-failures, --exclusive or --at-most, hb ignores
the sizes, and gives the lines to the machines in the order of the list. It also
does so if only one slot can run them. Even then, a line can start before an
earlier one whose files have not arrived yet. To run the lines strictly one
after another, use --parallel 1.

When a command ends, hb prints its output in one piece. With --keep-order, hb
prints the output in the order of the file. --json prints one JSON object for
each line of the file.

On a terminal, hb estimates how much longer the list will take. If the lines'
files differ in size, hb learns from the ended lines how much the size matters.
It shows no estimate while it cannot tell.

If one command fails, the others still run. To stop after some failures, use
--max-failures. hb exits with the highest exit code of all the commands.
"hb task retry --failed ID" repeats the commands that have failed. Afterwards,
get their files with hb fetch.

If a line's own file changes while hb sends it, hb names the file, and that line
fails without running, also in a retry. The other lines run. If a file that all
lines share changes, hb refuses the whole list. hb submit without --wait refuses
the whole list if any file changes.

LINES WITH COLUMNS

--colsep splits each line into columns, and --header takes their names from the
first line:

    hb run --each sweep.csv --colsep , --header -- echo {rate} {size}

These placeholders then work wherever {} does:

    {2}      the second column
    {-1}     the last column
    {size}   with --header: the column with that name
    {2/.}    a part of a column; there are also {2.}, {2/}, {2//} and {size/}

If CMD has no placeholder, hb adds each column as an argument. {} is still the
whole line as one word, unlike in GNU parallel. ${1} and ${size} are left to the
shell, and {print} is left to awk unless a column has that name. But hb does
fill the {2} of a regular expression; use --script for such a command.

SEP is one character, or else a regular expression like '\t' or ' +'. With a
comma or a semicolon, the file is read as CSV. A column in double quotes may then
contain the separator, a line break, or a doubled quote. hb removes white space
around a column, but not inside its quotes. It skips lines whose columns are all
empty, and a first line like sep=; for Excel. It drops the last columns if they
are empty in every line, have no name, and CMD does not ask for their numbers.
Without --null, the file must be in UTF-8, or in UTF-16 with a byte-order mark.

If a line lacks a column that a placeholder needs, hb names the line and runs
nothing. With --header, each line must have all the named columns, and no value
behind them. hb also refuses a name in braces that the header does not have,
except in code for programs like awk, jq or python -c.

SENDING FILES

If you give --send, --fetch or --from, each attempt runs in a new directory,
called the task's directory. At the start, it holds only what you send, and what
--from names.

--send copies files and directories. It preserves permissions, timestamps,
symbolic links and sparse files. A file keeps its relative path: in/a.wav
arrives as in/a.wav. A file from outside your current directory loses its path:
/data/a.wav arrives as a.wav. --send FILE:NAME gives FILE another name. To send
a directory's contents without the directory itself, give a path like "." or
"src/.".

You cannot send devices, pipes or sockets. A symbolic link must point to
something that you are sending, too. A task's files can total up to 64 GiB. Each
member downloads the files only once, from any member that already has them. If
you send the same files again, hb transfers only those that have changed.

The task starts as soon as your own node has the files. If they exceed 1 MiB,
another member gets a safety copy while the task runs. Until then, the task
needs your member: if that fails, whatever has not started waits for it. hb
submit makes the safety copy first.

--exclude leaves files out of --send, --fetch and --from. A pattern without a
slash, like '*.o', matches names at any depth. A pattern with a slash, like
'src/*.o', matches paths relative to the task's directory. The wildcards are
those of rsync: *, ?, [a-z], [!a-z] and [[:digit:]]. As in rsync, a final slash
limits a pattern to directories: build/ does not match a file or a link called
build.

FETCHING FILES

--fetch PATH copies a file or directory from the task's directory to the same
path on your machine. It does so when the task ends, even if the task has
failed. PATH may be a pattern, like 'out/*.csv' or '**/*.csv'. Before the task
starts, hb creates the directories in PATH, up to the first wildcard. So with
--fetch out/a or 'out/*.csv', CMD can write to out/ without creating it.

To choose the destination, write --fetch PATH:TO. If TO ends in a slash, PATH
goes into that directory: --fetch out:results/ writes results/out. If TO is "-",
hb prints the file on stdout.

Without the slash, TO is the new name of PATH. If a directory of that name
exists, a file goes into it, and a directory is merged with it. When hb merges a
directory from a worker, it skips hidden entries such as .ssh, and tells you. To
merge those too, write --fetch PATH/.:TO.

With --all, --array or --each, each element gets its own directory on your
machine. With --all, that directory is named after the member. Otherwise its
name is the element's number. So the file out/a.mp3 of element 3 arrives as
3/out/a.mp3. With --fetch out/a.mp3:songs/ it arrives as songs/3/a.mp3.

With --each, PATH may contain a placeholder, as in --fetch {}.gz. hb then makes
no numbered directories, so each line's file needs a path of its own, or hb
reports an error. With --array, hb refuses a placeholder in --fetch.

With --each or --array, hb does not copy the files of a cancelled element,
because they may be cut off. hb fetch still gets them. "hb help fetch" also
explains when hb replaces your existing files.

TAKING THE RESULTS OF OTHER TASKS

--from ID starts your task once the task ID has succeeded, as --after does, and
puts that task's results into your task's directory. The results are the files
that its --fetch names, or all its files if it has no --fetch. They keep the
paths that they had in its directory, whatever the TO of a --fetch says. Each
element gets a directory of its own, as under FETCHING FILES. You need the right
to fetch the files. They go from machine to machine, and not through yours.

If the other task was retried, hb takes the newest success of each element. Give
the first ID, because that of a retry stands only for the elements which it has
repeated. Your task waits for the retries that are open when you submit it. If
one of those was to bring an element's first success, and fails, hb cancels your
task. All elements and attempts of your task take the results that were the
newest when your task began. A retry that was still running then does not count.
If a machine with those results is down or gone, and a retry has made them
again, the attempts that are still to start take the newest results instead. So
if you retry a task that has succeeded, and the retry succeeds only in part,
your task gets results of both runs.

--from ID:PATH takes only PATH, which may be a pattern. With --each, hb fills
the placeholders in PATH with the line of your task, so each line gets only its
own file. hb looks for that file among the paths that the other task's --fetch
names, and then in the directory of its element with the same line. If several
elements have the path, hb takes that of the same line, and of equal lines that
with the same number. A pattern takes all results that it matches. With --array,
you can use {#}, and the number stands for the line. These are the usual forms:

    ID:{}.clean    the file of the same line, from a list
    ID:parts/{}    one of the files that a single task has made
    ID:{#}/out     the file out of the element with the same number

Otherwise hb takes PATH from each element, as hb fetch does. But if the other
task's --fetch names PATH for only some lines, hb takes it from those. You may
repeat --from, and combine it with --send. Your task fails with exit code 125
before it starts if two sources have a file at the same path, or if a result is
missing. It also fails if a symbolic link points to a file that it does not
take.

The results do not expire while your task waits or runs. If their machine is
down, your task waits, and hb task show says so. If they are lost, your task
fails, and its error has the command that makes them again. hb-batch(7) shows a
pipeline, and how to resume it after a failure.

IF RESULTS ARE LOST

If the member that has the files is down, hb waits half a minute for it. With
--each or --array, hb then runs the elements again whose files have not arrived,
as a new task with the same options. It says so, and exits 0 if all files then
arrive. The new task's output is not printed, and its success fires no event for
schedules. ^C or SIGTERM cancels it. If its files are lost as well, hb tries
twice more.

hb repeats nothing in these cases:

    the task has --key or --all, or must not run twice, as with --once
    the task was cancelled, or has reached --max-failures
    no other machine that may run the task is up
    --fetch PATH:- prints the files in order, with --keep-order or --array

hb then exits 125, as it does for a single task. Once the member is back, you
can copy the files with hb fetch. To guard against such an outage, give
--replicate: other members then get a copy of the --fetch files.

EXIT CODES

hb run exits with the exit code of CMD, except in these cases:

    124     CMD reached its time limit
    125     hb itself failed: it could not start CMD, does not know the result,
            or could not print the whole output of a task that succeeded
    126     CMD cannot be executed
    127     CMD was not found
    128+N   the signal N killed CMD
    141     the program that read hb's output has ended
    143     the task was cancelled, or hb got SIGTERM

With exit code 125, hb prints the reason on stderr. If a script must know why hb
has refused a task, use hb submit, which has a separate exit code for each
reason.

--timeout limits only how long hb waits. When that time is over, hb exits 125
and the task continues. To end the task after some time, use --time-limit.

OUTPUT

If CMD prints faster than you read, the member that runs CMD buffers the output
on disk. When that buffer is full, hb pauses CMD until you have caught up. If hb
run exits meanwhile and leaves the task running, CMD resumes after half a minute.
If that member's disk is full, the member buffers the output in memory instead,
so you still get all of it.

With --each, hb reads a line's output only after the line has ended. The member
keeps all of that output as long as a quarter of its disk is free. Otherwise the
limits in hb help logs apply.

The output of a task's last attempt arrives whole, or the command says that it
does not. The machine counts the bytes that the task prints, and hb compares
that count with what has arrived. If the attempt was lost before it was counted,
its machine must report the end of the output. When output is missing, hb logs
exits 125, and so does hb run for a task that has succeeded. With -o json, a run
with elements marks them as "truncated" instead.

A task can have several attempts. hb announces each new one on stderr, and prints
the stderr of all as it comes. A terminal also gets the stdout of every attempt,
and so does the journal. A file or a pipe gets the stdout of one attempt:

    With --retries, hb keeps each attempt's stdout in a temporary file, and
    prints that of the last attempt when the task has ended. TMPDIR chooses the
    directory.

    Without --retries, hb prints stdout as it comes. If the task's machine fails
    and the next attempt begins with the same bytes, hb skips those and prints
    the rest. If it begins with other bytes, hb prints no more. hb still waits
    for the task, fetches its files, and then exits 125. "hb logs ID" has the
    output of the last attempt.

--last-attempt uses the temporary file in every case. --all-attempts prints the
stdout of every attempt as it comes. Give it to a job that never ends, or that
resumes from checkpoints. With --each, hb always prints only the last attempt of
each command.

With --all or --array, each line begins with its machine or number. That damages
binary output. So if stdout has a NUL byte and goes into a file or a pipe, hb
exits 125 although the task has succeeded. -N leaves the names out. It copies the
output of one machine as it is. Of several machines, it prints whole lines, or
each machine's output in one piece from its first NUL byte on.

With --json, hb waits for the task to end, and then prints only its record. The
record has the last 4 KiB of stdout and of stderr. The key "tail_truncated" is
true if that may not be the whole output. With --all or --array, you get up to
1 MiB of stdout and 1 MiB of stderr for each element. If an element printed
more, its key "truncated" is true. If --timeout expires before the task ends, hb
prints the record with the output so far.

SIGNALS

The first ^C cancels the task, and hb waits until the task has ended. A second
^C ends hb at once, without waiting. If you press it before the cancellation has
reached the cluster, the task may keep running. After any ^C, hb ends with the
signal SIGINT (exit code 130). A bash script that called hb therefore stops too.

SIGTERM cancels the task, too, and hb exits 143. If hb writes to a closed pipe,
as in "hb run -- yes | head -1", it cancels the task and exits 141. In both
cases hb waits for the task's end, at most for its grace period and ten seconds.
It does not fetch the cancelled task's files. If the cluster does not take the
cancellation within ten seconds, hb exits 125. It also does if the submission
still has no answer two seconds after SIGTERM. In both cases the task may run.
An earlier task that --key has found is cancelled only by ^C.

With --drain, or while systemd shuts your machine down, SIGTERM and a closed
pipe leave the task running. SIGHUP always leaves it running. If SIGTERM or
SIGHUP leaves a task running, hb exits 125. Under nohup, hb ignores SIGHUP. ^Z
suspends hb, but not the task.

To end a task that is still running, look up its ID with "hb tasks", and then
use "hb task cancel". To start a task that outlives your script, use hb submit.

With --fetch, hb copies the task's files after the task has ended. ^C, SIGTERM
and SIGHUP stop that copy. If the task itself succeeded, hb's exit code is then
128 plus the number of the signal, such as 143 for SIGTERM.`
