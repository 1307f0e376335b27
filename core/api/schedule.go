package api

import "time"

// NewSchedule is the body of POST /v1/schedules. It has either a cron line or an event.
type NewSchedule struct {
	Name    string  `json:"name"`
	Cron    string  `json:"cron"`     // five fields or a word like @daily, perhaps after CRON_TZ=ZONE
	Event   string  `json:"event"`    // like agreed-up, agreed-down, or agreed-down:crash,overdue
	Zone    string  `json:"zone"`     // the time zone of the cron line; empty: UTC
	Overlap string  `json:"overlap"`  // skip, queue, allow; empty: skip, or allow with an event
	CatchUp string  `json:"catch_up"` // skip, once, all; empty: once
	Within  float64 `json:"within"`   // make up only for times in the last so many seconds; 0: no limit
	Group   string  `json:"group"`    // its group, as of hb schedule apply; empty: unchanged
	Replace bool    `json:"replace"`
	Spec    Spec    `json:"spec"`
	// OverdueAfter is after how many seconds without a success the schedule is overdue; 0: never.
	OverdueAfter float64 `json:"overdue_after,omitempty"`
	// Jitter delays each run, and each machine of an All, by a random part of so many seconds.
	Jitter float64 `json:"jitter,omitempty"`
	// Edits makes this an edit of the schedule whose Set is this time. The schedule keeps its owner, and
	// the request fails if it has been replaced or removed since.
	Edits *time.Time `json:"edits,omitempty"`
	// Origin is the machine whose crontab the schedule was imported from; empty: unchanged. It is stored
	// when the schedule is added or replaced, and needs hb 0.13 on all members.
	Origin string `json:"origin,omitempty"`
}

// Schedules is the shape hb.schedules/1: the schedules by name, from the part of the log
// that this node has applied.
type Schedules struct {
	Schema    string     `json:"schema"`
	Schedules []Schedule `json:"schedules"`
}

// Schedule is the shape hb.schedule/1.
type Schedule struct {
	Schema  string  `json:"schema"`
	Name    string  `json:"name"`
	Cron    *string `json:"cron"`
	Event   *string `json:"event"`
	Zone    string  `json:"zone"`
	Overlap string  `json:"overlap"`
	CatchUp string  `json:"catch_up"`
	Paused  bool    `json:"paused"`
	// ResumedBy is the ordinary user, as USER@MEMBER, who has resumed an administrator's schedule. Its
	// runs then fire no schedule that has a user, until an administrator resumes or replaces it.
	ResumedBy string `json:"resumed_by,omitempty"`
	// Delayed lists the IDs of its runs that wait for their jitter or retry delay, oldest first. A pause
	// holds these runs, and removing the schedule cancels them.
	Delayed []string `json:"delayed,omitempty"`
	// Retrying lists the IDs of its runs whose retry waits for its delay or for a machine, oldest first.
	// Removing the schedule or replacing its command ends them.
	Retrying []string `json:"retrying,omitempty"`
	// Next are the next times at which it is due; empty if it is paused or waits for an event.
	Next    []time.Time `json:"next"`
	Set     *time.Time  `json:"set"`
	Fired   uint64      `json:"fired"`
	Skipped uint64      `json:"skipped"`
	Last    *time.Time  `json:"last"` // when its last task was submitted
	Task    *string     `json:"task"` // the ID of that task
	// Ended is how the latest of its tasks to end has ended.
	Ended *ScheduleEnd `json:"ended"`
	// Cronie is false if the schedule was added with hb 0.1, which reads the days of a cron
	// line differently from cron. To change that, add the schedule again.
	Cronie bool     `json:"cronie"`
	Within *float64 `json:"within"` // make up only for times in the last so many seconds; null: no limit
	Group  *string  `json:"group"`  // its group, as of hb schedule apply
	By     *string  `json:"by"`     // who set it, as USER@MEMBER
	// Foreign is true if the node has owners_only = true and the schedule has another owner than
	// the caller. Administrators count as one owner.
	Foreign bool `json:"foreign,omitempty"`
	Spec    Spec `json:"spec"`
	// Runs are its last 20 tasks that have ended, oldest first.
	Runs []ScheduleRun `json:"runs"`
	// Succeeded is when its last successful task ended.
	Succeeded *time.Time `json:"succeeded"`
	// Failing is true if it has a problem of the kind ProblemFailed or ProblemAway.
	Failing bool `json:"failing"`
	// OverdueAfter is after how many seconds without a success it is overdue; null: never.
	OverdueAfter *float64 `json:"overdue_after"`
	// Overdue is true if that time has passed, by this node's clock or as the log says.
	Overdue bool `json:"overdue"`
	// SkippedSince is how often it was skipped since it submitted its last task.
	SkippedSince uint64 `json:"skipped_since"`
	// BusyOn names the machines that its last run has skipped, while BusyRun, the oldest run that was
	// still open then, has not ended.
	BusyOn  string `json:"busy_on,omitempty"`
	BusyRun string `json:"busy_run,omitempty"`
	// Jitter is as in NewSchedule.
	Jitter float64 `json:"jitter,omitempty"`
	// Stranded lists the IDs of its runs that are queued for machines which are down or unfit, oldest first.
	// Removing the schedule or moving it to other machines ends them.
	Stranded []string `json:"stranded,omitempty"`
	// Silent lists the IDs of its runs that may still be running on machines which are down, oldest first.
	Silent []string `json:"silent,omitempty"`
	// LastSkipped is when it last skipped or missed a run, and SkipReason why.
	LastSkipped *time.Time `json:"last_skipped,omitempty"`
	SkipReason  string     `json:"skip_reason,omitempty"`
	// OutlastsOutage reports whether a run stays open for up to an hour while its machine is silent.
	OutlastsOutage *bool `json:"outlasts_outage,omitempty"`
	// FailedRun is its newest run with All that has not ended, but has failed on the machines FailedOn.
	FailedRun string   `json:"failed_run,omitempty"`
	FailedOn  []string `json:"failed_on,omitempty"`
	// Problems is what is wrong with it, by kind and then the newest first.
	Problems []ScheduleProblem `json:"problems,omitempty"`
	// Origin is as in NewSchedule.
	Origin string `json:"origin,omitempty"`
}

// The kinds of a ScheduleProblem, in the order of their importance.
const (
	ProblemFailed  = "failed"  // the command has failed
	ProblemAway    = "away"    // a run did not start, was interrupted, or is on a silent machine
	ProblemOverdue = "overdue" // the schedule has not succeeded in time
)

// ScheduleProblem is the problems of one kind that one run has caused.
type ScheduleProblem struct {
	Kind   string     `json:"kind"`
	Nodes  []string   `json:"nodes,omitempty"`  // only with All, unless the whole run has the problem
	Task   string     `json:"task,omitempty"`   // the run, if it was made
	Status string     `json:"status,omitempty"` // how it has ended, or was reported
	Exit   int        `json:"exit,omitempty"`
	Reason string     `json:"reason,omitempty"` // only of ProblemAway
	At     *time.Time `json:"at,omitempty"`     // when it ended or was missed; nil while it is open
}

// ScheduleRun is an ended task of a schedule.
type ScheduleRun struct {
	Task   string     `json:"task"`
	Status string     `json:"status"`
	Exit   int        `json:"exit"`
	At     *time.Time `json:"at"`   // when it ended
	Node   *string    `json:"node"` // the member's name; null: it never ran, or on several
	Took   float64    `json:"took_seconds"`
	// Reason is set if it has failed although no command has, as when it missed a member.
	Reason string `json:"reason,omitempty"`
}

// ScheduleEnd is how a task of a schedule ended.
type ScheduleEnd struct {
	Task   string     `json:"task"`
	Status string     `json:"status"`
	Exit   int        `json:"exit"`
	At     *time.Time `json:"at"`
	// Reason is as in ScheduleRun.
	Reason string `json:"reason,omitempty"`
}

// ScheduleChange is the shape hb.schedule-change/1: what adding a schedule would change.
type ScheduleChange struct {
	Schema string `json:"schema"`
	// Change is added, replaced, joined (only its group changes), removed, or same.
	Change   string   `json:"change"`
	Schedule Schedule `json:"schedule"`
	// FormerOwner is the user who would lose the schedule to the caller, if it is another's.
	FormerOwner string `json:"former_owner,omitempty"`
}

// MaxValues is how many values the JSON of a request may have, such as the arguments of a task.
const MaxValues = 8 << 10

// MaxScheduleBatch is the size of the largest ScheduleBatch, in bytes of JSON.
const MaxScheduleBatch = 768 << 10

// ScheduleBatch is the body of POST /v1/schedules/apply: changes of which all are made, or none.
type ScheduleBatch struct {
	Remove []string      `json:"remove"` // names; those that no schedule has are ignored, but events show an entry like *-5f0c1e in place of each removed name that ends so
	Set    []NewSchedule `json:"set"`    // added or replaced after the removals
	DryRun bool          `json:"dry_run"`
}

// ScheduleBatchResult is the shape hb.schedule-batch/1.
type ScheduleBatchResult struct {
	Schema string `json:"schema"`
	// Atomic is false if a dry run finds the changes valid, but the cluster can make them only
	// one by one: they are too large for one entry of the log.
	Atomic bool `json:"atomic"`
}
