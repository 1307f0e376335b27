package tasks

import (
	"github.com/urfave/cli/v2"

	"hb/commands/call"
	"hb/commands/tasks/taskopt"
)

// RunCommand returns the command hb run.
func RunCommand() *cli.Command {
	return &cli.Command{
		Name:      "run",
		Usage:     "run a command on the best member, and wait for it",
		UsageText: "hb run [FLAGS] -- CMD...\nhb run [FLAGS] --script FILE [-- ARG...]\nhb run [FLAGS] NAME [-- ARG...]",
		ArgsUsage: "NAME",
		Description: `Runs CMD on the member that should finish it first, prints its output while it
runs, and exits with its exit code:

    hb run -- uname -a
    hb run --all --fold -- uname -r
    hb run --send words.txt --fetch sorted.txt -- sort words.txt -o sorted.txt

hb run does the same as hb submit --wait: it stores a task in the replicated
log, waits for the task to end, and prints its output meanwhile. If the member
that runs the task fails, another member runs it again, unless you give --once.
hb tasks lists tasks.

Environment: CMD runs without a shell, in the directory /, as the user hb if
root runs the node, otherwise as the user who runs the node. It does not get the
environment of your shell, but PATH, HOME, USER, LOGNAME, SHELL, LANG, the
variables of --env, and HB_TASK_ID, HB_ATTEMPT, HB_FENCE (a fencing token),
HB_NODE and HB_NODE_ID. A member accepts any command only if its hb.toml has
allow_exec = true or its node runs with --dev. If no member does, hb refuses
CMD. Other users can see CMD, and by default also --env, --key and --script:
keep passwords in secrets (hb help set).

A shared directory: with --here CMD runs in your current directory, with your
umask and those of these variables that you have set:

` + taskopt.HereVariables + `

--env NAME passes on another. Unless OMP_NUM_THREADS is set, --need cpus sets it,
rounded up. If a member lacks the directory, up to three others try. To write
there, tasks usually need run_as = "submitter" in hb.toml: see hb-batch(7).
The command of --on-failure gets nothing of --here, --cwd, --env and --all-env.

--all-env passes on your whole environment, as sbatch does, with exported shell
functions such as module. Other users cannot list it, and the task runs on
workers only with --pool. --env takes precedence. These variables stay behind:

` + taskopt.LocalVariables + `

In a task, neither flag passes on an OMP_NUM_THREADS that equals that task's
processors.

Tasks by name: hb run NAME runs the command that members define under
[tasks.NAME] in hb.toml, on one of these members, as the user and within the
limits that the definition gives. If the definition has args = true, each ARG is
added to the command. --here, --env and --cwd are not allowed. hb tasks defined
lists the names.

Order: a task with --after starts once the tasks that it names have succeeded.
If one of them does not succeed, hb cancels the task, and with it the tasks that
wait for it. If one has failed already, hb refuses the task. --after-ended waits
for the end of tasks, whatever their result, --at for a time on the clock of the
machine where you type it, and --in for as long as you say:

    a=$(hb submit -- extract)
    b=$(hb submit --after $a -- load)    # no ID if extract has failed already
    hb submit --after-ended ${b:-$a} --at 22:00 -- report
    hb submit --in 2h -- remind

Resources: --need reserves memory, processors and whatever else members declare
in hb.toml, like has = {gpu = 2} under [node]. The task waits until one member
has all of it free. It cannot use more memory and processors than it has
reserved. HB_GPU (like 0,1), HB_MEM (in bytes) and HB_CPUS tell the task what it
has reserved; for GPUs, CUDA_VISIBLE_DEVICES does too, and in a task without a
GPU it leaves out those that are reserved when the task starts. These are CUDA's
numbers, which on a machine with unlike cards can differ from nvidia-smi's.
--at-most db=5 runs at most five tasks with the key db at once in the cluster:

    hb run --need gpu=1,mem=16G -- train
    hb run --at-most db=5 -- import

hb refuses a task that needs more than any member has. --dry-run shows what is
reserved on each member, and hb tasks show says why a task waits.

One command per line: --each runs CMD once for each line of a file. As many run
at the same time as the cluster has room for, or as --parallel says:

    ls *.log | hb run --each - --send {} --fetch {}.gz -- gzip {}

In CMD, --send and --fetch, {} stands for the line, {.} for the line without its
extension, {/} for its file name, {//} for its directory, {/.} for its file name
without extension, and {#} for its number. If CMD has none of these, hb adds the
line as its last argument. The line is also in HB_ARRAY_ITEM. No shell
interprets it: in sh -c 'COMMAND' sh {} it is "$1", whatever it contains. Empty
lines are skipped, and get no number. A file can have up to 100,000 lines; if it
has none, hb runs nothing, prints no ID and exits 0. hb replaces every {}, also
that of find -exec: put a command that needs its own into a --script.

hb prints the output of a line in one piece when its command has ended, or with
--keep-order in the order of the file. --json prints a document for each line.
If the command fails for a line, hb still runs it for the others, unless
--max-failures says otherwise, and exits with the highest exit code. hb tasks
retry --failed ID runs the failed lines again, and hb fetch gets their files.

Files: with --send or --fetch each attempt runs in a new directory that holds
only what you send. --send copies files and directories with their permissions,
times, holes and symbolic links. They have the same names there as here,
in/a.wav for example; files from outside the current directory have no directory
there. --send FILE:NAME gives FILE another name. Of ., .. and DIR/. it copies
the contents. It refuses devices, pipes, sockets, and links that lead out of
what you send. Files can have up to 64 GiB together. Each member gets them only
once, from any member that has them, and of files that it got before only those
that have changed. --exclude leaves files out, of --send and of --fetch: a
pattern without a slash matches a name at any depth, one with a slash a path in
the task's directory. *, ?, [a-z], [!a-z] and [[:digit:]] are as in rsync. But
build/ also matches a file; '**/build/*' matches only what directories contain.

--fetch copies what the task leaves in its directory, whatever the exit code is:
out/a.mp3 to out/a.mp3 here, or to TO. TO is a directory if it ends in a slash,
and - prints the file. PATH may be a pattern, like 'out/*.csv' or '**/*.csv'.
hb makes the parents of PATH, here out, first. With --all and --array, and with
--each unless {} or the like is in the flag, each element gets a directory of
its own, named after its member or number: 3/out/a.mp3, or with the directory TO
TO/3/a.mp3. hb refuses two results for one place. If the member that has the
files is down, hb waits half a minute for it. hb fetch copies them later, and hb
help fetch says when a file of yours is replaced.

Exit code: hb run exits with the exit code of CMD, or with 128 plus the number
of the signal that ended CMD. It exits 124 if CMD reached its time limit, 143 if
the task was cancelled, 126 if CMD cannot be executed, and 127 if CMD is not
found.

With 125 it was hb that failed: it could not start CMD, it does not know the
result, or the task succeeded but some of its output is missing. A message says
which. (hb submit has a code for each reason why hb refuses a task.)

--timeout limits only how long hb waits: after it hb exits 125, and the task
continues. To end the task after some time, use --time-limit.

Output is missing if CMD prints much more than you read: the member keeps the
rest on its disk, within the limits in hb help logs. With --no-truncate nothing
is lost: hb pauses CMD until you have read its output, or until half a minute
after nobody reads it any more.

If an attempt fails or its member is lost, and another attempt starts, hb says
so on stderr. With --last-attempt stdout has only the output of the last
attempt.

When CMD ends, the processes that it left running get SIGTERM, and SIGKILL after
the grace period; hb says so. A logger that reads a pipe has 10 seconds first. To
start a process that stays, like a server, define a task with keep_children =
true in hb.toml(5). Setuid programs such as sudo and sendmail get no privileges,
unless allow_setuid there allows it.

With --json hb prints only the record of the task, once the task has ended. It has
the last 4 KiB of each stream; "tail_truncated" is true if there may be more.
With --all or --array the record has the stdout and stderr of each element, up
to 1 MiB each; "truncated" is true if there was more. After --timeout it has
what has arrived by then.

Signals: the first ^C cancels the task and waits for its end; the second ends hb
at once and leaves the task alone. Either way hb ends by SIGINT (130), so that a
bash script stops too. SIGTERM and SIGHUP end hb but not the task (125). The
task also continues while ^Z stops hb, and when nobody reads hb's output any
more (141), as in hb run -- yes | head -1. hb tasks lists such tasks, and hb
tasks cancel ends them. hb ignores SIGHUP and SIGINT if its caller does, as with
nohup.`,
		Flags:  taskopt.Flags(taskopt.Run),
		Action: call.Action(1, func(c *call.Call) error { return runSubmit(c, true) }),
	}
}
