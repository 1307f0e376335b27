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
	{"not-in", api.Critical, Cluster, "", "The node runs, but has not reached its cluster yet.", "name a member that answers under cluster.seeds in hb.toml; the node's log shows which ones it asks"},
	{"isolated", api.Critical, Cluster, "", "The node hears no other member. Either it is cut off, or all others are down.", "the other members may be fine, so run hb status on one of them before you recover anything"},
	{"no-quorum", api.Critical, Cluster, "", "No majority of the voters confirms a leader. The cluster takes no tasks, fires no schedules and grants no locks.", "start the missing voters, or repair the network between them; hb recover is only for voters that are gone for good"},
	{"member-dead", api.Warning, Cluster, "dead", "A member has shut down, or the others agree that it does not answer.", "start its node; if the machine is gone for good, hb forget it, unless it joined with --forget-after"},
	{"member-unreachable", api.Warning, Cluster, "unreachable", "This node hears nothing of a member, and no other member confirms that it is dead.", "see which members reach each other: hb probe --mesh"},
	{"member-cut", api.Warning, Cluster, "links", "A member runs, but its links to others drop UDP, TCP or both. The usual cause is its firewall.", "run hb doctor there, which prints the rules for its firewall"},
	{"link-broken", api.Warning, Cluster, "links", "The direct link between two living members does not work. hb relays around it if it can.", "run hb doctor on both ends"},
	{"member-down", api.Warning, Cluster, "impaired", "A member answers, but gets no tasks: it often answers late, the leader has no path to it, or it has only just returned.", "run hb doctor there"},
	{"member-flapping", api.Warning, Cluster, "impaired", "A member was lost repeatedly while its node ran.", "run hb doctor there"},
	{"member-impaired", api.Warning, Cluster, "impaired", "A member does not start its tasks, or does not keep up with the log.", "run hb doctor there"},
	{"member-unfit", api.Warning, Cluster, "unfit", "A member cannot start tasks, for example because its disk is full. hb status there names the cause.", "remove that cause; the node takes tasks again within ten seconds"},
	{"member-leaving", api.Note, Cluster, "", "A member takes no new tasks, because it is leaving or stopping. Until it has left, other members report member-unfit.", "nothing; hb leave waits for the tasks that still run there"},
	{"member-name", api.Warning, Cluster, "", "A member has the name of another, so the cluster does not count it.", "on that machine, set name under [node] in hb.toml to one that no member has; then restart its node"},
	{"worker-copied", api.Warning, Cluster, "", "Within the last hour, a second machine used the identity of a worker, and was told to stop. Usually both have booted from an image that was taken after hb join.", "on the machine that has stopped, run hb join --new-machine with a name of its own; take images before hb join"},
	{"definitions-refused", api.Warning, Cluster, "", "Another member defines more tasks than the cluster accepts. Its earlier definitions stay in force.", "remove definitions there, or create the users that they lack, and reload its node"},
	{"clock", api.Warning, Cluster, "", "The clock of a voter or of this node is more than 10 s from those of most voters.", "let NTP set that clock"},
	{"round-trip", api.Warning, Cluster, "rtt", "A round trip to the leader or to a majority takes over 450 ms. hb is made for up to 600 ms.", "see which links are slow: hb probe --mesh"},
	{"ephemeral-majority", api.Warning, Cluster, "", "Members that joined with --forget-after hold a majority of the votes, so the cluster stops when they go.", "keep the votes on permanent members, with hb voters set"},
	{"zone-majority", api.Note, Cluster, "", "One zone holds a majority of the votes, although members in other zones could vote.", "see why the others do not vote: hb voters"},
	{"address-fallback", api.Warning, Cluster, "", "A member was forced off its address within the last day, and has not returned.", "repair that network; or set advertise in that member's hb.toml, and restart it"},
	{"pool-share", api.Warning, Cluster, "", "A pool of workers has used up its share of the queue, the records, the task definitions or the workers; or, within the last minute, of this member's connections, frames, joins or journal. The members and the other pools keep theirs.", "cancel the pool's tasks that are not needed; if one of its workers misbehaves, find it with hb members, and switch that machine off"},
	{"token-expires", api.Warning, Cluster, "", "A join token for workers, or with --forget-after, has been used and expires within a tenth of its life, or within 14 days if that is less. Tokens that were made for less than a week are not reported.", "give the fleet a new token; the warning ends once a machine has joined with that, or the old one is revoked"},
	{"queue-full", api.Warning, Cluster, "", "Only schedules, administrators and users with few open tasks can still submit, unless the task is within the share of its pool or of the members.", "wait until tasks have ended, or cancel that user's with hb tasks cancel --by USER"},

	{"node-starved", api.Warning, Local, "", "The node repeatedly stood still for a fifth of the time or more. It is a note if the node only waits for a processor, and has lengthened its timeouts by half a second or more.", "give the node more processor time; look for a CPU quota, swapping, a paused virtual machine or busy programs"},
	{"disk-slow", api.Warning, Local, "", "Most recent writes to the log, and at least three, took over 128 ms to sync, and a lack of processor time does not explain that. It is a note while they average under half a second. It ends with fast writes, or five minutes after the last slow one.", "find what keeps the disk busy, or move the data directory (node.data in hb.toml)"},
	{"disk-full", api.Warning, Local, "disk", "The data directory has less than 1 GiB left. Below 64 MiB it is critical.", "delete what is not needed on that file system"},
	{"damage", api.Warning, Local, "", "The node found a damaged file in its data directory. The message says how to go on.", "dmesg shows errors of the disk; keep cleanup jobs away from the data directory"},
	{"credentials-end", api.Warning, Local, "certificate", "The node's certificate expires within 15 days, so its renewal fails. Within 3 days it is critical.", "see the node's log for why the renewal fails; it needs a leader"},
	{"config", api.Warning, Local, "", "hb.toml or a file in hb.d has a fault, or is gone. The node keeps its settings, but would not start with them again.", "correct what hb config check prints, and reload the node"},
	{"config-reload", api.Note, Local, "", "hb.toml or hb.d has changes that a reload would apply.", "on that machine: hb config reload"},
	{"config-restart", api.Note, Local, "", "hb.toml or hb.d has changes that only a restart applies.", "stop the node and start it again"},
	{"service-limits", api.Note, Local, "", "Limits and filters on hb.service, such as MemoryMax and IPAddressDeny, bind only the node, since tasks run in a scope beside it.", "limit a slice instead: see hb-operations(7)"},
	{"tasks-user", api.Warning, Local, "unable", "The node cannot run tasks that it defines: their user does not exist, or there are too many.", "correct the tasks in hb.toml, and reload the node"},

	{"paused", api.Warning, Job, "", "The cluster was restored or recovered with --paused, or recovered with --before.", "let tasks start: hb resume --cluster"},
	{"task-unplaced", api.Warning, Job, "unplaced", "No member may run a task that has waited a minute. hb checks the 20 oldest tasks and lists, and each schedule's oldest.", "resume or start a member, or cancel the task"},
	{"key-wait", api.Warning, Job, "", "Such a task has waited for an hour while one other task held its --exclusive key. It is a note after a minute, and after an hour under --at-most.", "cancel the task that holds the key if it hangs"},
	{"schedule-late", api.Warning, Job, "late", "A run of a schedule has waited for a slot for a minute.", "see what takes the slots: hb tasks --status running"},
	{"schedule-skipped", api.Warning, Job, "overlapping", "A schedule is skipped because its last task has not ended.", "cancel that task if it hangs"},
	{"schedule-failed", api.Warning, Job, "failed", "The last run of a schedule failed, was cut short or did not start.", "read hb logs NAME, remove the cause, and hb schedule run NAME"},
	{"schedule-overdue", api.Warning, Job, "overdue", "A schedule has not succeeded within its --overdue-after.", "resume it if it is paused, and run it"},
	{"schedule-future", api.Warning, Job, "", "A schedule waits because a wrong clock has put its last run in the future.", "correct the clocks; if it still waits, remove the schedule and add it again"},
	{"member-fails", api.Warning, Job, "", "A member has failed far more tasks of a job in a row than the others. It is a note, since the tasks may be at fault, unless a command that could not start there has started elsewhere. A success there, a drain, or 15 minutes without a failure end it.", "install what the job lacks there, or drain the member"},
	{"task-lost", api.Warning, Job, "", "An open task was lost, or could not start, three times in a row.", "read its attempts, and cancel it if it brings its members down"},
	{"run-stopped", api.Warning, Job, "", "A rolling run has stopped half-way, and left a member drained.", "repair that member, and hb resume it"},
	{"lock-vacant", api.Critical, Job, "", "Nobody holds a lock with --ready, so its service runs nowhere.", "start the service on a member that may hold the lock; hb help lock says how to force another"},
	{"state-machine", api.Warning, Job, "replicas", "A program's state machine fails, or is near a limit.", "read that program's log; hb-library(7) says how to shrink or delete a state machine"},
	{"not-kept", api.Warning, Job, "", "Within the last day, this node lost results of tasks or deleted them early; or it still fetches them.", "ask another member for the records; the problem ends by itself within a day"},
	{"results-not-copied", api.Warning, Job, "", "Within the last day, a worker could not hand over the results of a task to the members, or a member could not copy those of a task with --replicate. They are only on that machine. It is a note once the machine has left, and while it runs another version of hb.", "fetch the results while the machine is up; the message says why they were not copied"},
	{"jobs-unchecked", api.Note, Job, "", "The leader did not answer in time, so the list may lack problems of jobs. It is not logged.", "ask again"},

	{"member-suspect", api.Note, Advice, "suspect", "A member did not answer, but may still do so.", "if it stays so, see which members reach each other: hb probe --mesh"},
	{"stress", api.Note, Advice, "", "This machine has a stress of 900 or more while the cluster runs no task.", "top shows what keeps it busy; hb drain keeps new tasks away"},
	{"member-stress", api.Note, Advice, "", "Another member has a stress of 900 or more while the cluster runs no task.", "run top there; hb drain keeps new tasks away"},
	{"versions", api.Note, Advice, "", "Members run different versions of hb. New features wait for the oldest.", "install the same version on all machines, one after the other; see UPGRADE in hb-operations(7)"},
	{"schedule-days", api.Note, Advice, "", "A schedule that was added with hb 0.1 runs when either day field matches, on other days than in cron.", "hb schedule add with the same words makes it follow cron's rule"},
}
