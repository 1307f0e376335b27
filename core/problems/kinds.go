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
	Local         // one node, which alone knows of it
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
	{"isolated", api.Critical, Cluster, "", "The node hears no other member. Either it is cut off, or all others are down.", "the other members may be fine, so run hb status on one of them before you recover anything"},
	{"no-quorum", api.Critical, Cluster, "", "The cluster has no leader that a majority of the voters supports. The cluster takes no tasks, fires no schedules and grants no locks.", "start the missing voters, or repair the network between them; hb recover is only for voters that are gone for good"},
	{"member-dead", api.Warning, Cluster, "dead", "A member has shut down, or the others agree that it does not answer.", "start its node; if the machine is gone for good, remove it with hb forget (the cluster does so by itself for a machine that joined with --forget-after)"},
	{"member-unreachable", api.Warning, Cluster, "unreachable", "This node hears nothing of a member, and no other member confirms that it is dead.", "see which members reach each other: hb probe --mesh"},
	{"member-cut", api.Warning, Cluster, "links", "A member runs, but its links to others drop UDP, TCP or both. The usual cause is its firewall.", "run hb doctor there, which prints the rules for its firewall"},
	{"link-broken", api.Warning, Cluster, "links", "The direct link between two living members does not work. hb relays around it if it can.", "run hb doctor on both ends"},
	{"member-down", api.Warning, Cluster, "impaired", "A member gets no tasks, although it does not count as dead here. Either it often answers late, or the leader has no path to it, or it has only just failed or returned.", "run hb doctor there"},
	{"member-flapping", api.Warning, Cluster, "impaired", "The cluster has lost contact with a member several times, although the member's node kept running.", "run hb doctor there"},
	{"member-impaired", api.Warning, Cluster, "impaired", "A member does not start its tasks, or does not keep up with the log.", "run hb doctor there"},
	{"member-unfit", api.Warning, Cluster, "unfit", "A member cannot start tasks, for example because its disk is full. hb status on that member names the cause.", "remove that cause; the node takes tasks again within ten seconds"},
	{"member-leaving", api.Note, Cluster, "", "A member takes no new tasks, because it is leaving or stopping. Until the member has left, the other members show the problem member-unfit for it.", "nothing; hb leave waits for the tasks that still run there"},
	{"member-name", api.Warning, Cluster, "", "A machine has the same name as a member, so the cluster does not count it as up.", "on that machine, set name under [node] in hb.toml to one that no member has; then restart its node"},
	{"worker-copied", api.Warning, Cluster, "", "Within the last hour, a second machine used the identity of a worker, and was told to stop. Usually both have booted from an image that was taken after hb join.", "on the machine that has stopped, run hb join --new-machine with a name of its own; take images before hb join"},
	{"definitions-refused", api.Warning, Cluster, "", "Another member defines more named tasks than the cluster accepts. That member's earlier definitions stay in force.", "on that member, remove some named tasks from hb.toml, or create the missing users that the tasks run as; then run hb config reload"},
	{"clock", api.Warning, Cluster, "", "The clock of a voter, or of this node, differs by more than 10 s from the clocks of most voters.", "let NTP set that clock"},
	{"round-trip", api.Warning, Cluster, "rtt", "A round trip to the leader, or to a majority of the voters, takes over 450 ms. hb is made for round trips of up to 600 ms.", "see which links are slow: hb probe --mesh"},
	{"ephemeral-majority", api.Warning, Cluster, "", "Temporary machines, which joined with --forget-after, hold a majority of the votes. The cluster stops if these machines go away.", "lower the number of voters with hb voters set, so that permanent members hold the majority"},
	{"zone-majority", api.Note, Cluster, "", "One zone holds a majority of the votes, although members in other zones could vote.", "see why the others do not vote: hb voters"},
	{"address-fallback", api.Warning, Cluster, "", "Within the last day, a member had to change to another of its addresses, and it has not returned to the first one.", "repair the network of the first address; or set advertise in that member's hb.toml, and restart its node"},
	{"pool-share", api.Warning, Cluster, "", "A pool of workers has used up one of its shares, and the message says which. See hb-security(7) for the shares. A shortage of connections, messages, joins or journal lines is reported for a minute, and only by the affected member. The members and the other pools keep their own shares.", "cancel the pool's tasks that are not needed; if one of its workers misbehaves, find it with hb members, and switch that machine off"},
	{"token-expires", api.Warning, Cluster, "", "A join token that is in use will expire soon. hb watches only tokens that have --worker or --forget-after, and a life of a week or more. The warning begins when a tenth of the token's life is left, but at most 14 days before the token expires.", "create a new token for the machines that will join; the warning ends once a machine has joined with the new token, or you have revoked the old token"},
	{"queue-full", api.Warning, Cluster, "", "The cluster has reached its limit on open tasks, and refuses most new ones. Schedules, administrators and users with few open tasks can still submit. The members and each pool can also still fill their own shares of the queue. The message names the user who has the most open tasks.", "wait until tasks have ended, or cancel that user's tasks with hb tasks cancel --by USER"},

	{"node-starved", api.Warning, Local, "", "The node is short of processor time: it has repeatedly been unable to run for a fifth of the time or more. The problem is a note if the node has merely had to lengthen its timeouts by half a second or more.", "give the node more processor time; look for a CPU quota, swapping, a paused virtual machine or busy programs"},
	{"disk-slow", api.Warning, Local, "", "The disk is slow. Most of the recent writes to the log took over 128 ms to sync. It takes at least three such writes, and delays from a lack of processor time do not count. The problem is only a note while the writes take under half a second on average. It ends when writes are fast again, or five minutes after the last slow write.", "find what keeps the disk busy, or move the data directory (node.data in hb.toml)"},
	{"disk-full", api.Warning, Local, "disk", "The file system of the data directory has less than 1 GiB free. Below 64 MiB the problem is critical.", "delete what is not needed on that file system"},
	{"damage", api.Warning, Local, "", "The node found a damaged file in its data directory. The message says how to go on.", "look for disk errors with dmesg, and keep cleanup jobs away from the data directory"},
	{"credentials-end", api.Warning, Local, "certificate", "The node's certificate expires within 15 days, which means that its automatic renewal has been failing. In the last 3 days the problem is critical.", "read in the node's journal why the renewal fails; a renewal works only while the cluster has a leader"},
	{"config", api.Warning, Local, "", "hb.toml or a file in hb.d has an error, or is gone. The running node keeps its settings, but it would not get them back after a restart.", "correct what hb config check prints, and reload the node"},
	{"config-reload", api.Note, Local, "", "hb.toml or hb.d has changes that a reload would apply.", "apply the changes on that machine: hb config reload"},
	{"config-restart", api.Note, Local, "", "hb.toml or hb.d has changes that only a restart applies.", "stop the node and start it again"},
	{"service-limits", api.Note, Local, "", "hb.service has limits or filters, such as MemoryMax or IPAddressDeny. They apply only to the node and not to its tasks, because tasks run in a separate systemd scope.", "to limit the tasks, put hb.service into a systemd slice and limit the slice; see hb-operations(7)"},
	{"tasks-user", api.Warning, Local, "unable", "The node cannot run some of the named tasks in its hb.toml. Either their user does not exist, or hb.toml defines too many tasks.", "correct the tasks in hb.toml, and reload the node"},

	{"paused", api.Warning, Job, "", "The cluster starts no tasks, because it was restored or recovered with --paused, or recovered with --before.", "let tasks start: hb resume --cluster"},
	{"task-unplaced", api.Warning, Job, "unplaced", "A task has waited for a minute, and no member may run it. hb checks only the 20 oldest waiting tasks and lists, and the oldest task of each schedule.", "resume or start a member, or cancel the task"},
	{"key-wait", api.Warning, Job, "", "A task is waiting for its --exclusive key, because one other task keeps holding that key. The problem is a note after a minute, and a warning after an hour. A wait for an --at-most key is reported only after an hour, and only as a note.", "if the task that holds the key hangs, cancel it"},
	{"schedule-late", api.Warning, Job, "late", "A run of a schedule has waited for a slot for a minute.", "see what takes the slots: hb tasks --status running"},
	{"schedule-skipped", api.Warning, Job, "overlapping", "A schedule is skipped because its last task has not ended.", "cancel that task if it hangs"},
	{"schedule-failed", api.Warning, Job, "failed", "The last run of a schedule failed, was cut short or did not start.", "read its output with hb logs NAME, remove the cause, and start it again with hb schedule run NAME"},
	{"schedule-overdue", api.Warning, Job, "overdue", "A schedule has not succeeded within its --overdue-after.", "resume it if it is paused, and run it"},
	{"schedule-future", api.Warning, Job, "", "A schedule waits because a wrong clock has put its last run in the future.", "correct the clocks; if it still waits, remove the schedule and add it again"},
	{"member-fails", api.Warning, Job, "", "A job's tasks keep failing on one member, far more often in a row than on the other members. Usually this is only a note, because the tasks themselves may be at fault. It is a warning if a command could not start on this member but has started on another. The problem ends when a task of the job succeeds on this member, when you drain the member, or after 15 minutes without a failure.", "install what the job lacks there, or drain the member"},
	{"task-lost", api.Warning, Job, "", "The last three attempts of an open task were all lost. Each time, either the member failed or the command could not start.", "look at the attempts with hb tasks show, and cancel the task if it is what crashes the members"},
	{"run-stopped", api.Warning, Job, "", "A rolling run has stopped half-way, and left a member drained.", "repair that member, and then end its drain with hb resume"},
	{"lock-vacant", api.Critical, Job, "", "Nobody holds a lock with --ready, so its service runs nowhere.", "start the service on the last holder or on a member that was ready; hb help lock says how to force the lock onto another member"},
	{"state-machine", api.Warning, Job, "replicas", "A program's state machine fails, or is near a limit.", "read that program's log; hb-library(7) says how to shrink or delete a state machine"},
	{"not-kept", api.Warning, Job, "", "Within the last day, this node has lost results of tasks, or has deleted them before they expired. The problem also appears while the node is still fetching missing records from other members.", "look up the missing tasks on another member; the problem ends by itself within a day"},
	{"results-not-copied", api.Warning, Job, "", "The results of a task exist only on the machine that ran it. The task ran on a worker or has --replicate, but its hand-over failed within the last day. The problem is only a note if that machine has left the cluster, or runs another version of hb.", "fetch the results while the machine is up; the message says why they were not copied"},
	{"jobs-unchecked", api.Note, Job, "", "The leader did not answer in time, so the list may lack problems of jobs. This problem is not written to the journal.", "ask again"},

	{"member-suspect", api.Note, Advice, "suspect", "A member did not answer, but may still do so.", "if it stays so, see which members reach each other: hb probe --mesh"},
	{"stress", api.Note, Advice, "", "This machine is busy with other programs: its stress is 900 or more out of 1000, although the cluster runs no task.", "top shows what keeps it busy; hb drain keeps new tasks away"},
	{"member-stress", api.Note, Advice, "", "Another member is busy with other programs: its stress is 900 or more out of 1000, although the cluster runs no task.", "run top there; hb drain keeps new tasks away"},
	{"versions", api.Note, Advice, "", "Members run different versions of hb. A new feature is available only when every member has a version with that feature.", "install the same version on all machines, one after the other; see UPGRADE in hb-operations(7)"},
	{"schedule-days", api.Note, Advice, "", "A schedule that was added with hb 0.1 runs on other days than the same line would under cron. It runs if either the day of the month or the weekday matches, whereas cron would require both for this line.", "repeat the hb schedule add command that created the schedule, which then runs on the same days as under cron"},
}
