package tasks

const fetchHelp = `Copies files that the last attempt of a task has left in its directory. Only
tasks submitted with --send or --fetch have such a directory (hb help run). Its
files are kept as long as the task's output. If you give the name of a schedule,
hb copies the files of the schedule's last task.

The machine that ran the task must be up, with one exception. If the task ran on
a worker or had --replicate, the members have a copy of the files that the
task's --fetch named.

Only the user who submitted the task (from any machine), the user that the task
runs as, and administrators may fetch its files. Other users get exit code 77.

WHAT IS COPIED

PATH is a file or directory in the task's directory, or a pattern like '*.csv'.
The PATH out/a arrives here as out/a, or with --to DIR as DIR/a. Without PATH,
hb copies everything.

There is an exception for a task that you submitted with hb submit --fetch and
without --wait, and for a retry of such a task. Without PATH, hb then copies
only what --fetch named, to the places that hb run would have used. To get
everything from such a task, give "." as PATH.

For a task of hb run --fetch, hb fetch without PATH copies everything. It also
prints the command that would copy only what --fetch named.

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
program, its owner also gets the permission to execute it. A file that did not
exist gets the permissions that it had in the task, less your umask. Other files
in a directory stay.

In two cases hb keeps your file, and says so. The first is that you sent the
file with the task, and the task has not changed its copy. The second is that
the task has not succeeded, and your file is newer than the task's file. If you
asked for a kept file by its path, hb exits 1, unless it is a file that you
sent. --force replaces such files, too, and keeps a backup.

In other doubtful cases hb replaces your file, keeps the old one as NAME.~1~,
and says so. It does that, for example, if you have changed the file since you
submitted the task, or may have moved its directory into place since then.

Within one fetch, one result never replaces another.

SYMBOLIC LINKS

hb follows symbolic links in the destination that you name. The directory of an
element counts as a part of that destination. hb follows no link below the
destination, not even when it copies a single file into an existing directory.

If the task has left a symbolic link, hb creates that link here only if it is
safe. A link is safe if everything that it leads to lies within the paths that
this fetch copies from that task, and is not excluded. hb skips other links and
says so.

A skipped link usually does not change the exit code. But if the link is
absolute, or has a .. that may lead out of the task's directory, it counts as a
file that could not be fetched. Leave such a link out with --exclude.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id
    hb fetch $id sorted.txt --to results`
