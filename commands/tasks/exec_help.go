package tasks

const execHelp = `Runs CMD on all members, at once, as your own user. It is for administrators:

    hb exec --fold -- uname -r

Each machine needs allow_exec = true in its hb.toml. With --script, the words
after -- are the arguments of the script. For the forms of --on, see hb help
members. To check a selection first, add --dry-run. It lists the machines in
their order, each with the reason if hb would leave it out. It does not look for
the program, the user or the directory on those machines.

Each line of output begins with the name of its machine, also with --on. -N
leaves the names out, so this line makes a whole archive:

    hb exec -N --on web2 -- tar czf - /etc >web2.tgz

Output, JSON, exit codes and ^C are those of hb run --all. So hb exits with the
highest exit code of all machines, and with at least 1 if it did not reach one.

The run is a task like any other: hb tasks lists it, and hb events records who
started it. Only administrators can read its output, cancel it or repeat it.

ROLLOUTS

This line installs a folder on one machine after another, and checks each. The
same line with the old files is its rollback:

    hb exec --parallel 1 --exclusive deploy --name deploy \
        --send app --check ./app/healthy -- ./app/install

With --send or --fetch, CMD runs in a new directory that has the files. hb help
run describes both flags. hb deletes that directory later, so CMD must copy
what is to stay. Before the first turn, hb stores the files on a second member,
which takes a while on a slow link. hb-jobs(7) has a script with a rollback.

--check runs on each machine on which CMD has succeeded. It is a command line,
or a task that hb.toml defines. A command line runs as the same user as CMD, in
the same directory, and with the same --env. hb repeats a check that fails for
up to a minute, and ends a try that takes longer than that. --time-limit applies
to each try instead, and a shorter one also shortens the minute. If the check
does not succeed, its machine has failed: hb prints the check's command line and
its last output, and --parallel starts no further machine. Nothing is drained.
If the machine goes down before its check, hb waits 30 seconds for it. A machine
that cannot run the check does not get CMD. The run then fails, even with
--skip-down.

With --exclusive, a run waits until no other task has the same KEY. It then
keeps the key until its commands and checks have ended on all machines. So the
turns of two rollouts never alternate. hb says for which task the run waits.
SIGTERM and the end of --timeout cancel a run that still waits for its key.

If a machine is silent while it may still run a command of the first run, the
second waits for up to an hour. To go on without that machine, cancel the first
run with hb task cancel. hb then says where its command may still run.

If a run with --parallel, --check or --exclusive does not succeed, hb lists its
machines on stderr. Each list has the form that --on takes:

    done: web[1-2]        CMD and the check have succeeded.
    failed: web3          CMD or the check has failed, or was ended.
    untouched: web[4-8]   CMD has not started, and never will.
    unknown: web9         CMD or the check may still run, or still start.

"hb task wait ID" prints these lists again.

HOW THE COMMAND RUNS

CMD runs as the user who has your name on that machine, in that user's home
directory. Under sudo, your name is root. If the node there does not run as
root, CMD runs as the node's user, and --user cannot name another.

CMD gets the variables of /etc/locale.conf, /etc/environment and
/etc/default/locale, and the user's login shell in SHELL. If the node runs as
root, the resource limits of limits.conf(5) apply. hb reads these files and the
user's groups anew for each command. Setuid programs such as sudo work.

Processes that CMD leaves behind go on running. If hb ends CMD, it spares only
daemons: processes that have their own session, and no longer descend from CMD.

CMD gets hb's standard input only with --stdin. If you redirect a file or a pipe
to hb without that flag, hb runs nothing and exits 64. hb help run has the rule.

WHEN IT STARTS

CMD needs no slot. It starts also on a machine that is busy, is drained or has a
full disk. It starts at most once on each machine.

If a machine cannot start CMD within about ten seconds of its turn, hb names the
machine and the reason, and CMD never starts there. Without --parallel, it is
every machine's turn at once. "hb task retry --failed ID" runs CMD on the
machines where it has failed or not started.

The time in which a machine downloads the task's files does not count. hb gives
a download up if it takes longer than 30 seconds and another 100 for each MB.
A machine that is up but cannot get the files, as with a full disk, counts as a
failure, even with --skip-down.

With --parallel, machines take their turns in the order of --on, or by name.
A machine that --on names singly, and that is down or does not start CMD, counts
as one failure at its turn, unless you give --skip-down. So if the replica is
off, "--parallel 1 --on replica,primary" leaves the primary alone.

--parallel does not protect the majority, so "--parallel 1 -- systemctl reboot"
can take two voters down together. Use hb run --all --drain --reboot instead.

OUTAGES

An outage does not end CMD. Neither does hb drain, or a stop, upgrade or removal
of hb on that machine. To end CMD, use ^C, hb task cancel or --time-limit.

CMD also goes on if hb gets SIGTERM, or if the reader of its output exits, as
grep -m1 does. hb then exits at once, with 143 or 141. With --parallel, the
machines whose turn has not come are left out, and hb names them. After SIGHUP,
or while your machine shuts down, they still get their turns. If CMD then prints
more than its machine can keep, it pauses once, for half a minute.

If a machine is silent for 30 seconds, hb stops waiting for it. It prints the
task's ID when the other machines are done, and exits 125. If silent machines
hold all places of --parallel for that long, the remaining ones are left out.

The task stays open until the machine is back, has rebooted or is forgotten.
"hb task wait ID" waits for the result. After an hour of silence the result is
unknown. Even then CMD goes on, and hb task cancel no longer reaches it.

DIFFERENCES FROM SSH

hb exec needs a majority of the voters, and a running node on each machine. If
most voters are down or cannot write to their disks, it starts nothing. Neither
does it in a cluster that is paused after a restore. Keep another way to log in.

No shell interprets CMD, and no file like .bashrc is read. For pipes and
wildcards, write -- sh -c 'LINE', or use --script. Other users of hb can see
CMD, but not a script or the values of --env.

There is no terminal, so nothing can ask for a password. At a terminal, hb
refuses a CMD that only opens a prompt, like bash. No ports or agents are
forwarded. hb reads all of --stdin before CMD starts. A script and input of more
than 12 KiB together may travel as files, which need room on the machine's disk.

There is no PAM session. hb does not check whether the account may log in, and
creates no home directory. XDG_RUNTIME_DIR is set, and systemctl --user works,
only while the user is logged in, or after "loginctl enable-linger USER".

hb does not wait for processes that CMD leaves behind, and discards what they
print later. They stay in the control group of hb's tasks. If the process
"hb runner" is killed, CMD ends with it.

If its disk is full or hangs, a machine passes the output on through memory, and
keeps only the last 4 MiB for hb logs. If the disk has no free inode, CMD starts
only if the node has run a task since its own start. A node whose disk turns
read-only ends, so hb exec cannot reach it. Type hb exec on another member than
the full one, which cannot follow the log and so shows no results.`
