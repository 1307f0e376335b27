package tasks

const fetchHelp = `Copies files that the last attempt of a task has left in its directory. Only
tasks submitted with --send or --fetch have such a directory (hb help run). Its
files are kept as long as the task's output. If you give the name of a schedule,
hb copies the files of the schedule's last task.

The machine that ran the task must usually be up. The exception is a task that
ran on a worker or had --replicate: the members then have a copy of the files
that the task's --fetch named.

Only the user who submitted the task (from any machine), the user that the task
runs as, and administrators may fetch its files. Other users get exit code 77.

WHAT IS COPIED

PATH is a file or directory in the task's directory, or a pattern like '*.csv'.
The PATH out/a arrives here as out/a, or with --to DIR as DIR/a. Without PATH,
hb copies everything.

The default is different if you submitted the task with hb submit --fetch and
did not wait for it, or if it is a retry of such a task. hb fetch then copies
only the files that --fetch named, and puts them where hb run would have put
them. To get everything from such a task, give "." as PATH.

That exception does not apply to a task that you started with hb run. There hb
fetch copies everything by default, and also prints the command that would copy
only the files of --fetch.

TASKS WITH SEVERAL ELEMENTS

The files of each element go into a directory that is named after the element's
member or number. To fetch from element N alone, give ID.N.

For a task with --each, PATH may contain the same placeholders as --fetch. For
example, with the PATH {.}.mp3, the result of the line in/a.wav arrives as
in/a.mp3, and not in a numbered directory. A line keeps its number when it is
retried.

If some results are missing, hb copies the others, and finally prints how many
results it has fetched. It names the elements that have not succeeded, because
their files may be incomplete. If the files of some elements are lost, it prints
the hb tasks retry command that runs these elements again.

WHEN A FILE EXISTS ALREADY

hb replaces an existing file only once the new file is complete and on disk. The
file keeps its permissions, ACL and extended attributes. If the new file is a
program, its owner also gets the permission to execute it. A new file gets the
permissions that it had in the task's directory, restricted by your umask. If hb
copies into an existing directory, it deletes no other files there.

In two cases hb keeps your file, and says so. The first is that you sent the
file with the task, and the task has not changed its copy. The second is that
the task has not succeeded, and your file is newer than the task's file. If you
had named such a file as PATH, hb exits 1, unless it is a file that you sent
with the task. With --force, hb replaces your file in both cases, and keeps a
backup of it.

If you may have changed your file since you submitted the task, hb replaces it,
but keeps your version as NAME.~1~ and says so. hb makes such a backup whenever
it is in doubt, for example if you may have moved the file's directory into
place since then.

If two results of one fetch have the same destination, the second does not
overwrite the first.

SYMBOLIC LINKS

hb follows symbolic links in the destination that you name. For a task with
elements, the destination includes the subdirectory of each element. hb follows
no link that lies inside the destination, even if it copies only a single file
there.

If the task has left a symbolic link, hb creates that link here only if it is
safe. A link is safe if it points only to files that the same fetch copies from
the same task. hb skips other links and says so.

A skipped link usually does not change the exit code. But the fetch fails if a
link is absolute, or contains a .. that may lead out of the task's directory. To
avoid that failure, leave the link out with --exclude.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id
    hb fetch $id sorted.txt --to results`
