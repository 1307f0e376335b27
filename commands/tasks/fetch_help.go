package tasks

const fetchHelp = `Copies files from a task's directory to this machine. A task has such a
directory only if it was submitted with --send, --fetch or --from (see hb help
run). You get the files of the last attempt. They expire together with the
task's output. If you give the name of a schedule, you get the files of its last
run. The name of your own tasks stands for the last of them.

If the task's owner or an administrator has retried the task, you get the files
of its newest success, or else of its newest attempt. hb chooses them for each
element on its own, and says which retries it has used. The ID of a retry leads
to later retries, but never back to an earlier result. A name stands for all
elements, even if the last task with that name has repeated only some.

Normally the machine that ran the task must be up. But if the task ran on a
worker or had --replicate, members have a copy of its --fetch files. You can
fetch these files even while that machine is down. hb leave makes such copies for
all tasks that ran on its member.

hb writes a task's files to the disk a few seconds after the task has ended. If
the machine loses power before that, hb says that the files may be damaged, and
copies none. With --force it copies what is left of them, and still exits 66.
If members have a whole copy of some of the files, hb takes those from the copy.

You may fetch a task's files if you submitted the task (on any machine), if it
ran as your user, or if you are an administrator. Other users get exit code 77.

WHAT IS COPIED

PATH is a file or directory in the task's directory, or a pattern like '*.csv'.
For example, if PATH is out/a, hb writes the file to out/a in your current
directory. With --to DIR, hb writes it to DIR/a.

Without PATH, hb normally copies all files. The exception is a task that you
submitted with "hb submit --fetch", without --wait. hb then copies only the
files that --fetch named, and puts them where hb run would. The same is true
after you have retried that task. To get all files, give "." as PATH.

TASKS WITH SEVERAL ELEMENTS

hb puts the files of each element into a separate directory, named after the
member (like web1/) or the element's number (like 3/). If you retry element 3,
its directory is still called 3/. To fetch from element N alone, give ID.N.

For a task with --each, PATH may contain the placeholders of hb run, such as {.}
for the input line without its extension. If PATH is "{.}.mp3" and a line is
"in/a.wav", hb fetches in/a.mp3. It creates no numbered directory then.

If some results are missing, hb copies the rest, and says how many it has
fetched. hb also names the elements that have not succeeded, because their files
may be incomplete. It exits 0 only if all elements have succeeded, and all their
results have arrived. If the files of some elements are lost, hb prints a command
that runs these elements again.

EXIT CODES FOR MISSING RESULTS

    1    some elements have failed, were cancelled or never started; or a task
         with --all has failed because it did not reach a member
    66   the task has no directory, or has not left the file; or the files have
         expired, are lost, or may be damaged
    75   some elements have not ended, or the machine with the files is down

For a task without elements, hb exits 0 if the files have arrived, even if the
task has failed. It then warns that they may be incomplete.

WHEN A FILE EXISTS ALREADY

hb replaces an existing file only once the new file is complete and on disk. The
replaced file keeps its permissions, ACL and extended attributes. But if the
task's version is executable, hb adds u+x. A file that you did not have before
gets the permissions of the task's version, restricted by your umask. hb
deletes no other files from a directory that it copies into, except as described
under WHEN A TASK HAS RUN AGAIN.

hb keeps your file, and tells you, in these two cases:

    1. You sent the file with the task, and the task did not change it.
    2. The task did not succeed, and your file is newer than its version.

--force replaces your file in both cases, and makes a backup.

In case 2, a script could mistake your file for the task's result. So hb exits 1
if you gave a PATH other than ".". A file that you sent with the task never
causes this error.

Without --force, hb makes a backup of a file that it replaces if you have
changed the file since you submitted the task. It also makes one if the task did
not succeed, because the task's version may be incomplete. A backup is called
NAME.~1~, or NAME.~2~ if that name is taken, and so on. hb tells you about each
backup.

If one fetch would write two different files to the same path, hb keeps the
first, and reports an error for the second.

WHEN A TASK HAS RUN AGAIN

A directory may hold files that hb has fetched from a run that did not succeed,
or whose results arrived only in part. Before hb fetches a successful run of the
same task, line or element to the same place, it removes those files, and says
so. It also removes the directories that it has made for them, if they are empty
then. So the results come from one run, even if their names differ from run to
run. hb removes such files when you fetch the result of hb task retry, and when
hb run repeats a line. If an earlier hb fetch was killed, hb also removes the
temporary files which that fetch has left behind.

hb does not remove a file in these cases:

    1. You have changed it, or it has replaced a file of yours. hb names it.
    2. Another line or task has the same file as its result.
    3. It comes from a successful run whose results have all arrived.
    4. It comes from a task that was submitted separately.

When a fetch finds that a file already has the contents of its result, it
updates the file's ctime. That is how the fetches of other tasks, and of other
users, know that they must leave the file alone.

If the new run has a file of the same name, that replaces an incomplete one
without a backup, unless you have changed that.

hb lists the incomplete files in $XDG_CACHE_HOME/hb/fetched, by default below
~/.cache, for 90 days. Without that list, a later hb fetch removes nothing. It
then still recognizes the file of a failed run by the extended attribute
user.hb.mark, and needs no backup for it.

HOW HB DETECTS YOUR CHANGES

hb compares the timestamps of your files with the time of the submission. To
detect that you have moved a whole directory into place, hb relies on the file
system to update the directory's ctime. If you fetch from another user's task,
the time of the submission comes from the cluster, so the machines' clocks must
agree. hb may overwrite a file without a backup in three cases:

    1. You write to the file during the fetch.
    2. You submit in one directory, and fetch in another directory or through
       another mount. The file was last changed before you submitted the task.
    3. After submitting, you move a directory to where the fetch will write,
       and then add files to it. The file was already in that directory.

WHERE HB WRITES

However many fetches you run, hb writes only inside the paths that you ask for,
whatever the tasks send. Without a path, hb may write anywhere in the current
directory. There are two exceptions. The backup of a replaced file goes next to
that file. And if the path that you ask for leads through a symbolic link that
you have made yourself, hb follows that link, as described below.

SYMBOLIC LINKS

The destination that you type may be a symbolic link, but hb follows no links
below the destination. For example, with --to results, "results" itself may be a
link. But if results/logs is a link, hb writes nothing through it, and reports
an error. As an exception, an element's directory, such as results/3, may be a
link, unless it is named after a worker. hb never follows a link that another
user has left in a directory like /tmp.

The task's files may include a symbolic link. hb copies the link only if you
also fetch its target. Otherwise a later fetch could write through the link to
your other files. hb also refuses a link that points outside the task's
directory, or might do so, like a link to a/../b. It copies the other files, and
exits 65. To avoid the error, leave the link out with --exclude.

Examples:

    id=$(hb submit --send words.txt -- sort words.txt -o sorted.txt)
    hb task wait $id
    hb fetch $id sorted.txt --to results`
