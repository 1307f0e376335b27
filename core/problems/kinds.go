package problems

import (
	"slices"

	"hb/core/api"
)

// A Kind describes all problems with one code.
type Kind struct {
	Code string
	// Severity is the usual one. Meaning says where it varies.
	Severity api.Severity
	Scope    Scope
	// Figure is the figure of hb check whose ranges decide there, or "".
	Figure          string
	Meaning, Remedy string
}

// A Scope says what a problem is about.
type Scope int

// The scopes.
const (
	Cluster Scope = iota
	Local         // one node, which alone can find it
	Job           // a task, schedule or service of a user
	Advice        // a note that stays out of the journal, and of which only hb doctor warns
)

// KindOf returns the kind with a code. Its Code is empty if this version knows none.
func KindOf(code string) Kind {
	if i := slices.IndexFunc(Kinds, func(k Kind) bool { return k.Code == code }); i >= 0 {
		return Kinds[i]
	}
	return Kind{}
}

// Kinds lists all kinds of problems. Codes never change.
var Kinds = []Kind{
	{"not-in", api.Critical, Cluster, "", "The node runs, but has not reached its cluster yet.", "add the address of a running member to cluster.seeds in hb.toml; the node's journal shows which addresses it tries"},
	{"isolated", api.Critical, Cluster, "", "No other member answers this node. Either it is cut off, or all others are down.", "the other members may be fine, so run hb status on one of them before you recover anything"},
	{"no-quorum", api.Critical, Cluster, "", "The cluster has no leader, or its leader has lost the majority. The cluster accepts no tasks, runs no schedules and grants no locks.", "start the missing voters, or repair the network between them. Use hb recover only if they are gone for good"},
	{"no-commit", api.Critical, Cluster, "", "The cluster has a leader, but no majority of the voters can write to the log. Usually their disks are full or hang. The cluster accepts no tasks, runs no schedules and grants no locks. hb notices a disk that hangs only when something is to be written.", "run hb status on each voter, and make room on its disk or repair it"},
	{"too-old", api.Warning, Cluster, "", "A member or worker has an hb that is older than the release before this node's. The two do not work together, so the machine gets no tasks, and its vote does not count. Such a worker also counts as dead, even if it runs. If too few voters remain, this node also reports no-quorum. No data is lost.", "install this node's version of hb on that machine; see SKIP RELEASES in hb-operations(7)"},
	{"member-dead", api.Warning, Cluster, "dead", "A member has shut down, or the others agree that it does not answer. While a rolling run reboots the member, the message says so, and you only need to wait.", "start its node. If the machine is gone for good, remove it with hb forget. A temporary machine is removed automatically"},
	{"member-unreachable", api.Warning, Cluster, "unreachable", "This node has no evidence that a member is alive, and cannot tell that it is dead. The member does not answer this node, or this node is cut off, or it has had no word of the member since its own start.", "see which members reach each other: hb probe --mesh"},
	{"member-cut", api.Warning, Cluster, "links", "A member is running, but UDP or TCP traffic between it and other members does not get through. The usual cause is its firewall.", "run hb doctor there; it prints the firewall rules that you need"},
	{"link-broken", api.Warning, Cluster, "links", "Two running members cannot reach each other directly. If possible, hb sends their traffic through a third member.", "run hb doctor on both ends"},
	{"member-down", api.Warning, Cluster, "impaired", "The cluster has marked a member as down, and gives it no tasks. But this node still lists the member as alive or suspect. It is normal for the two views to differ briefly after a member fails or returns. If the problem lasts, either the member keeps answering too late, or the leader cannot reach it.", "run hb doctor there"},
	{"member-flapping", api.Warning, Cluster, "impaired", "The cluster has lost contact with a member several times, although the member's node kept running.", "run hb doctor there"},
	{"member-impaired", api.Warning, Cluster, "impaired", "A member fails to start the tasks that it is given, or its copy of the log is falling behind. After one failed start, the problem lasts for ten seconds. After several, it lasts until the member starts a task, or its node restarts.", "run hb doctor there"},
	{"member-unfit", api.Warning, Cluster, "unfit", "A member cannot start tasks, for example because its disk is full. If the message lists several possible causes, run hb status on that member.", "remove that cause; the node takes tasks again within ten seconds"},
	{"member-leaving", api.Note, Cluster, "", "A member takes no new tasks, because it is leaving or stopping. Only the leaving member shows this note. The other members see only that it takes no tasks, so they show the problem member-unfit.", "nothing; hb leave waits for the tasks that still run there"},
	{"member-name", api.Warning, Cluster, "", "Two machines have the same name. The cluster marks only one of them as up. The message gives the address of the machine that is not up.", "on the machine with that address, choose a name that no member has, and set it as node.name in hb.toml; then restart its node"},
	{"worker-copied", api.Warning, Cluster, "", "Within the last hour, two machines claimed to be the same worker, and hb told one of them to stop. Usually both were booted from a disk image of a machine that had already joined.", "on the stopped machine, run hb join --new-machine, and give it a new name. In future, make the image before the machine joins"},
	{"definitions-refused", api.Warning, Cluster, "", "A member defines more named tasks than the cluster accepts. So the cluster keeps using that member's earlier definitions. The cause can also be tasks whose users do not exist. The member reports each missing user to the cluster, and these reports count towards the limit. The member itself shows the problem tasks-user instead.", "on that member, remove some named tasks from hb.toml, or create the missing users that the tasks run as; then run hb config reload"},
	{"clock", api.Warning, Cluster, "", "A machine's clock is more than 10 s off, compared with most voters. Each node checks its own clock and those of the voters.", "let NTP set that clock"},
	{"round-trip", api.Warning, Cluster, "rtt", "A round trip from this node to the leader, or to most voters, takes over 450 ms. hb is made for round trips of up to 600 ms.", "see which links are slow: hb probe --mesh"},
	{"ephemeral-majority", api.Warning, Cluster, "", "Temporary machines, which joined with --forget-after, hold a majority of the votes. The cluster stops if these machines go away.", "lower the number of voters until permanent members hold the majority; see hb help voters"},
	{"zone-majority", api.Note, Cluster, "", "Most voters are in one zone, so the cluster stops if that zone fails. Other zones have members that could vote, but do not.", "see why the others do not vote: hb voters"},
	{"address-fallback", api.Warning, Cluster, "", "Within the last day, the address that a member was using stopped working, so the member switched to another of its addresses. It has not switched back.", "repair the network of the old address; or set advertise in that member's hb.toml, and restart its node"},
	{"pool-share", api.Warning, Cluster, "", "A pool of workers has used up its share of a resource, such as the queue. The members and the other pools can still use their own shares. The message names the resource, and hb-security(7) explains the shares. Some resources, such as connections, are limited on each member separately. For those, the problem lasts for one minute, and names that member.", "cancel the pool's tasks that are not needed; if one of its workers misbehaves, find it with hb members, and switch that machine off"},
	{"token-expires", api.Warning, Cluster, "", "A join token that is in use will expire soon, or has expired. hb warns only about tokens for workers or temporary machines, and only if they were issued for a week or longer. The warning begins when a tenth of the token's life is left: for a 30-day token, 3 days before it expires. It never begins more than 14 days ahead.", "create a new token. The warning ends when a machine joins with the new token, or when you revoke the old one"},
	{"queue-full", api.Warning, Cluster, "", "The cluster has reached its limit on open tasks, and refuses most new ones. It still accepts tasks from schedules, from administrators, and from users who have few open tasks. Each pool has a guaranteed share of the limit, and so do the members. So if the tasks for one pool have filled the queue, hb still accepts tasks that are to run elsewhere. The message names the user who has the most open tasks.", "wait until tasks have ended, or cancel that user's tasks with hb task cancel --by USER"},

	{"node-starved", api.Warning, Local, "", "The node is short of processor time. The problem is a warning if the node was recently stalled for at least 20 % of the time. It is a note if the node merely runs late, by 50 ms or more.", "give the node more processor time; look for a CPU quota, swapping, a paused virtual machine or busy programs"},
	{"disk-slow", api.Warning, Local, "", "The disk is slow: most of the recent writes to the log took over 128 ms to sync. If the average sync took half a second or more, the problem is a warning. Otherwise it is a note. The problem ends when writes are fast again, or five minutes after the last slow write.", "find what keeps the disk busy, or move the data directory (node.data in hb.toml)"},
	{"disk-full", api.Warning, Local, "disk", "The file system of the data directory has less than 1 GiB free. Below 64 MiB the problem is critical.", "delete what is not needed on that file system"},
	{"disk-reserve", api.Warning, Local, "", "The machine runs no tasks with files, because a disk is missing or read-only, or has no more room than hb's reserve. The reserve is a twentieth of the disk, but at most 4 GiB and 20,000 inodes. With less than twice the reserve free, the problem also lasts for a minute after the machine has refused a task's files. hb checks the disk of the data directory, and the disk of its folder work, which holds the directories of tasks.", "delete what is not needed on that disk"},
	{"damage", api.Warning, Local, "", "The node found a damaged file in its data directory. The message says how to go on.", "look for disk errors with dmesg, and keep cleanup jobs away from the data directory"},
	{"credentials-end", api.Warning, Local, "certificate", "The node's certificate expires within 15 days, which means that its automatic renewal has been failing. In the last 3 days the problem is critical.", "read in the node's journal why the renewal fails; a renewal works only while the cluster has a leader"},
	{"config", api.Warning, Local, "", "hb.toml or a file in hb.d has an error, or is gone. The node keeps running with its old settings. But those settings are lost when the node stops, and a file with an error keeps the node from starting again.", "find the error with hb config check, correct it, and reload the node"},
	{"config-reload", api.Note, Local, "", "hb.toml or hb.d was changed, and the node has not reloaded it yet.", "apply the changes on that machine: hb config reload"},
	{"config-restart", api.Note, Local, "", "hb.toml or hb.d was changed, and the change takes effect only after a restart.", "stop the node and start it again"},
	{"service-limits", api.Note, Local, "", "hb.service has limits or filters, such as MemoryMax or IPAddressDeny. They apply only to the node and not to its tasks, because tasks run in a separate systemd scope.", "to limit the tasks, put their scopes into a systemd slice and limit the slice; see hb-operations(7)"},
	{"tasks-user", api.Warning, Local, "unable", "The node cannot run some of the named tasks in its hb.toml. The message says why. A task's user may not exist, or the node may be unable to switch to that user because it does not run as root. A task may also need more of a resource than the machine has, or hb.toml may define too many tasks.", "correct the tasks in hb.toml, and reload the node"},

	{"paused", api.Warning, Job, "", "The cluster starts no tasks, because it is paused. This happens after you restore a snapshot with --paused, or run hb recover with --paused or --before.", "let tasks start: hb resume --cluster"},
	{"task-unplaced", api.Warning, Job, "unplaced", "A task has waited for a minute, and no available member is allowed to run it. In a long queue, hb may miss such a task: it checks only the 20 oldest tasks, the 20 oldest lists, and the oldest task of each schedule.", "if a suitable member is down, start it; if it is drained, resume it. If the task is not needed, cancel it"},
	{"key-wait", api.Warning, Job, "", "A task is waiting for its --exclusive key, which another task holds. The problem is a note after a minute, and a warning after an hour. These times start again whenever the key gets a new holder. A wait for an --at-most key is reported only after an hour, and only as a note.", "if the task that holds the key hangs, cancel it"},
	{"memory-wait", api.Note, Job, "", "A task with --need mem has waited for a minute, because other programs use the memory that it needs. It starts at the latest when it would be the only such task on a machine, and has waited two minutes for one with more memory.", "free some memory, or let the tasks reserve less"},
	{"schedule-late", api.Warning, Job, "late", "A run of a schedule has waited for a slot or for memory for a minute.", "see what takes the slots: hb tasks --status running"},
	{"schedule-skipped", api.Warning, Job, "overlapping", "A schedule is skipping runs, because its previous run has not ended.", "cancel that run if it hangs"},
	{"schedule-failed", api.Warning, Job, "failed", "A run of a schedule has failed, was cut short or did not start, and the schedule has not recovered since.", "read its output with hb logs NAME, remove the cause, and start it again with hb schedule run NAME"},
	{"schedule-overdue", api.Warning, Job, "overdue", "A schedule has not succeeded within its --overdue-after.", "start it with hb schedule run NAME. If the schedule is paused, resume it first"},
	{"schedule-future", api.Warning, Job, "", "A clock is or was wrong, so a schedule's last run is dated in the future. The schedule does not run again before that date.", "correct the clocks; if the schedule still does not run, remove it and add it again"},
	{"member-fails", api.Warning, Job, "", "A job's tasks keep failing on one member, much more than on the others. Usually this is only a note, because the tasks themselves may be at fault. It is a warning if the command cannot even start on that member, although it starts elsewhere. The problem ends as soon as one of the job's tasks succeeds there. It also ends if you drain the member, or after 15 minutes without a failure.", "install whatever the job needs on that member, or drain the member"},
	{"task-lost", api.Warning, Job, "", "hb keeps trying to run a task, but its last three attempts gave no result. Each time, either the member failed or the command could not start.", "look at the attempts with hb task show. If the task itself crashes the members, cancel it"},
	{"run-stopped", api.Warning, Job, "", "A rolling run has stopped half-way, and left a member drained.", "repair that member, and then end its drain with hb resume"},
	{"lock-vacant", api.Critical, Job, "", "A service runs nowhere. Either no machine that wants its lock has been able to run it for half a minute, because the --check fails or the network interface is down. Or the service has exited soon after each of its last three starts. Or the lock uses --ready, and neither its last holder nor a standby that was ready is asking for it.", "start the service on the last holder or on a member that was ready; hb help lock says how to force the lock onto another member"},
	{"state-machine", api.Warning, Job, "replicas", "A program's state machine fails, or is near a limit.", "read that program's log; hb-library(7) says how to shrink or delete a state machine"},
	{"not-kept", api.Warning, Job, "", "This node lacks the results of some tasks. Either the node is still fetching their records from other members, or it has lost the results, or it has deleted them early to make room. hb reports a loss or a deletion for one day.", "look up the missing tasks on another member; the problem ends by itself within a day"},
	{"results-few-copies", api.Warning, Job, "", "A member has results of workers, or of tasks with --replicate, that have too few copies. It has tried in vain to make more for 2 minutes, or has been copying for 30. It keeps trying.", "make room on the other members, or bring back those that are down"},
	{"results-lost", api.Warning, Job, "", "Results of workers, or of tasks with --replicate, are on no machine that answers. hb reports this until the tasks expire or are deleted. If no member is down that could have them, it becomes a note after a day.", "submit the tasks again if you need their results"},
	{"results-not-copied", api.Warning, Job, "", "hb copies a task's results to members if the task ran on a worker or has --replicate. This copying has failed, so the results exist only on the machine that ran the task. That machine keeps trying, and the problem ends when it has succeeded. If the machine leaves the cluster, results-lost follows.", "fetch the results while the machine is up; the message says why they were not copied"},
	{"jobs-unchecked", api.Note, Job, "", "The leader did not answer in time, so hb could not check all jobs and all other machines for problems. This problem is not written to the journal.", "ask again"},

	{"member-suspect", api.Note, Advice, "suspect", "A member did not answer, but may still do so.", "if it stays so, see which members reach each other: hb probe --mesh"},
	{"stress", api.Note, Advice, "", "This machine is busy with other programs: its stress is 900 or more out of 1000, although the cluster runs no task.", "run top to see what keeps the machine busy; hb drain keeps new tasks away"},
	{"member-stress", api.Note, Advice, "", "Another member is busy with other programs: its stress is 900 or more out of 1000, although the cluster runs no task.", "run top there; hb drain keeps new tasks away"},
	{"versions", api.Note, Advice, "", "Members run different versions of hb. A new feature becomes available once all members support it.", "install the same version on all machines, one after the other; see UPGRADE in hb-operations(7)"},
	{"schedule-days", api.Note, Advice, "", "A schedule that was added with hb 0.1 runs on more days than it would under cron. In its cron line, the day of the month or the weekday begins with a star, as in */2. With such a line, cron picks the days that match both fields, but hb picks the days that match either field.", "repeat the hb schedule add command that created the schedule. The schedule then runs on the same days as under cron"},
}
