package tasks

const fetchHelp = `Copies files from a task's directory to this machine. A task has such a
directory only if it was submitted with --send or --fetch (see hb help run). You
get the files of the last attempt. hb keeps them as long as it keeps the task's
output. If you give the name of a schedule, you get the files of its last run.

Normally the machine that ran the task must be up. But if the task ran on a
worker or had --replicate, members have a copy of its --fetch files. You can
fetch these files even while that machine is down.

You may fetch a task's files if you submitted the task (on any machine), if it
ran as your user, or if you are an administrator. Other users get exit code 77.

WHAT IS COPIED

PATH is a file or directory in the task's directory, or a pattern like '*.csv'.
For example, if PATH is out/a, hb writes the file to out/a in your current
directory. With --to DIR, hb writes it to DIR/a.

Without PATH, hb normally copies all files. But if you submitted the task with
"hb submit --fetch" and without --wait, hb copies only the --fetch files. It
puts them where hb run would. A retry of such a task also gives you only the
--fetch files. To get all files, give "." as PATH.

TASKS WITH SEVERAL ELEMENTS

hb puts the files of each element into a separate directory, named after the
member (like web1/) or the element's number (like 3/). After a retry, the
directory still has the element's original number. To fetch from element N
alone, give ID.N.

For a task with --each, PATH may contain placeholders (see hb help run). For
example, with the PATH {.}.mp3, the result of the line in/a.wav arrives as
in/a.mp3. There is no numbered directory then.

If some results are missing, hb copies the rest, and says how many it has
fetched. It names the elements that have not succeeded, because their files may
be incomplete. If the files of some elements are lost, it prints a command that
runs these elements again.

WHEN A FILE EXISTS ALREADY

hb replaces an existing file only once the new file is complete and on disk. The
file keeps its old permissions, ACL and extended attributes. But if the task's
version is executable, hb adds u+x. A file that you did not have before gets the
permissions of the task's version, restricted by your umask. hb never deletes
other files from a directory that it copies into.

hb keeps your file, and tells you, in these two cases:

    1. You sent the file with the task, and the task did not change it.
    2. The task did not succeed, and your file is newer than its version.

--force replaces your file in both cases, and makes a backup.

If you gave a PATH other than ".", the second case is an error (exit code 1), so
that a script does not mistake your file for the task's result. It is no error
if you sent that file with the task.

Even without --force, hb makes a backup if you have changed your file since you
submitted the task. It also makes one if the task did not succeed, because the
task's version may be incomplete. The backup is called NAME.~1~, or NAME.~2~ if
that name is taken, and so on. hb tells you about each backup.

If one fetch would write two different files to the same path, hb keeps the
first, and reports an error for the second.

SYMBOLIC LINKS

The destination that you type may be a symbolic link, but hb follows no links
inside it. For example, with --to results, "results" itself may be a link. But
if results/logs is a link, hb writes nothing through it, and reports an error.
As an exception, an element's directory, such as results/3, may be a link.

If the task has left a symbolic link, hb copies it only if you also fetch what
it points to. Otherwise hb skips the link and tells you, because a later fetch
could write through that link.

Skipping a link is normally not an error. But it is an error if the link points
outside the task's directory. A link to a path like a/../b can count as outside,
too, because "a" may itself be a link to somewhere else. Despite the error, hb
copies the other files. To avoid the error, leave the link out with --exclude.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb tasks wait $id
    hb fetch $id sorted.txt --to results`
