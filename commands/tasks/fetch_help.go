package tasks

const fetchHelp = `Copies files that the last attempt of a task has left in its directory. Only
tasks submitted with --send or --fetch have such a directory (hb help run). Its
files are kept as long as the task's output. If you give the name of a schedule,
hb copies the files of the schedule's last task.

The machine that ran the task must usually be up. If the task ran on a worker or
had --replicate, the members have a copy of the files that you listed with
--fetch. You can fetch these files even while that machine is down.

Only the user who submitted the task (from any machine), the user that the task
runs as, and administrators may fetch its files. Other users get exit code 77.

WHAT IS COPIED

PATH is a file or directory in the task's directory, or a pattern like '*.csv'.
For example, if PATH is out/a, hb writes the file to out/a in your current
directory. With --to DIR, hb writes it to DIR/a. Without PATH, hb copies
everything.

The default differs for a task that you submitted with --fetch but did not wait
for, and for its retries. hb then copies only the --fetch files, and puts them
where hb run would have put them. To get everything from such a task, give "."
as PATH.

TASKS WITH SEVERAL ELEMENTS

Each element gets its own directory here, named after its member (like web1/) or
its number (like 3/). A retried element keeps its original number there. To
fetch from element N alone, give ID.N.

For a task with --each, PATH may contain the same placeholders as --fetch. For
example, if PATH is {.}.mp3 and a line is in/a.wav, hb writes that line's result
to in/a.mp3, without a numbered directory.

If some results are missing, hb copies the rest, and prints at the end how many
it has fetched. It names the elements that have not succeeded, because their
files may be incomplete. If the files of some elements are lost, it prints a
command that runs these elements again.

WHEN A FILE EXISTS ALREADY

hb replaces an existing file only once the new file is complete and on disk. The
replaced file keeps its permissions, ACL and extended attributes. If the task's
file is executable, hb also sets u+x. A file that did not exist here gets the
permissions that it had in the task's directory, restricted by your umask. If hb
copies into an existing directory, it deletes no other files there.

In two cases hb keeps your file, and says so. First, you sent the file with the
task, and the task has not changed it. Second, the task has not succeeded, and
your file is newer than the task's version. With --force, hb replaces your file
in both cases, and keeps a backup.

In the second case hb exits 1 if you gave a PATH other than ".", unless you had
sent that file with the task.

If your file has changed since you submitted the task, hb saves it as NAME.~1~
(or the next free number) before replacing it, and says so. hb also makes a
backup if the task has not succeeded, because the task's file may be incomplete.
When in doubt, hb makes a backup, too.

If one fetch would write two different files to the same path, hb keeps the
first, and reports an error for the second.

SYMBOLIC LINKS

hb follows symbolic links in the destination path that you type, but not below
it. For example, with --to results, results itself may be a link. But if
results/logs is a link, hb writes nothing through it, and reports an error. For
a task with elements, each element's directory, such as results/3, may be a
link, too.

hb copies a symbolic link from the task's directory only if its target is within
the paths that you fetch. It skips and reports a link that points outside them,
because a later fetch could write through that link.

A skipped link usually does not change the exit code. But the fetch fails if a
link points outside the task's directory. It can also fail if a link's target
contains "..", as in a/../b, because hb cannot always tell where that leads. hb
still copies the other files. To avoid the failure, leave the link out with
--exclude.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id
    hb fetch $id sorted.txt --to results`
