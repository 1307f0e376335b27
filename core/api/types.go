package api

import (
	"time"

	"hb/core"
)

// Leader is the shape hb.leader/1. If no leader is known, all fields but the flags
// are null.
type Leader struct {
	Schema    string   `json:"schema"`
	ID        *string  `json:"id"`
	Name      *string  `json:"name"`
	Address   *string  `json:"address"`
	Term      *string  `json:"term"`
	Confirmed bool     `json:"confirmed"` // a quorum confirmed it after the request came
	Age       *float64 `json:"age_seconds"`
	Self      bool     `json:"self"`
}

// Named is a node by ID and name.
type Named struct {
	ID   *string `json:"id"`
	Name *string `json:"name"`
}

// Features are the feature levels that the cluster's log has and that this node's
// program supports. HeldBackBy are the members whose older hb keeps the log back.
type Features struct {
	Cluster    int      `json:"cluster"`
	Here       int      `json:"here"`
	HeldBackBy []string `json:"held_back_by"`
}

// Status is the shape hb.status/1: a node and its cluster on one page.
type Status struct {
	Schema       string   `json:"schema"`
	ID           string   `json:"id"`
	Name         string   `json:"name"`
	Version      string   `json:"version"`
	Cluster      Cluster  `json:"cluster"`
	Features     Features `json:"features"`
	Detector     string   `json:"detector"`
	Role         string   `json:"role"`
	Leader       Named    `json:"leader"`
	Term         *string  `json:"term"`
	Commit       *string  `json:"commit"`
	Applied      *string  `json:"applied"`
	Voters       []Named  `json:"voters"`
	Survives     int      `json:"survives"` // how many voters may still fail
	Health       string   `json:"health"`   // healthy, degraded, isolated, no-quorum
	Plight       *string  `json:"plight"`   // why there is no leader, if that is known
	ToDo         *string  `json:"to_do"`    // what can be done about it
	Stress       int      `json:"stress"`
	Uptime       float64  `json:"uptime_seconds"`
	MembersAlive int      `json:"members_alive"`
	Members      int      `json:"members"`
	Workers      int      `json:"workers,omitempty"` // they do not count as members
	WorkersAlive int      `json:"workers_alive,omitempty"`
	Pool         string   `json:"pool,omitempty"`    // of this node, if it is a worker
	Drained      bool     `json:"drained,omitempty"` // this node gets no new tasks
	Tasks        Work     `json:"tasks"`
	Unable       []Unable `json:"unable"` // tasks that this node's hb.toml defines, but that it cannot run
	// Unconfined is why tasks run without cgroups on this node; null: they have them.
	Unconfined *string `json:"unconfined"`
	// Unlimited are the limits of tasks that this node cannot enforce, by their keys in hb.toml.
	Unlimited []string `json:"unlimited"`
	// Certified is when this node's certificate expires; null: it has none.
	Certified *time.Time `json:"certificate_ends"`
	// RunOnce is a member whose hb.toml has run_once = true, so that the cluster runs
	// each task at most once; null: there is none.
	RunOnce *string `json:"run_once"`
	// Paused reports that the cluster was paused when it was restored or recovered, and starts no tasks.
	Paused bool `json:"paused"`
	// Files is how much space the files of tasks take on this node's disk; null: none.
	Files *Stored `json:"files"`
	// Kept is what this node keeps of the tasks that have ended; null: it does not say.
	Kept *Kept `json:"kept"`
	// Links are the broken links between living members, as far as they have been used
	// or lie between voters.
	Links []BrokenLink `json:"broken_links"`
	// Impaired are the members that are up but get no tasks.
	Impaired []Impaired `json:"impaired"`
	// QueueFull says whose tasks fill the queue; absent while it has room.
	QueueFull string `json:"queue_full,omitempty"`
	// Pools are the pools that have a valid token, a worker or a waiting task; absent if there are none.
	Pools []Pool `json:"pools,omitempty"`
	// ExpiringTokens are the tokens of fleets that expire soon; absent if there are none.
	ExpiringTokens []ExpiringToken `json:"expiring_tokens,omitempty"`
	// FullShares are the shares of the cluster's limits that pools have used up; absent if there are none.
	FullShares []FullShare `json:"full_shares,omitempty"`
	// Unfit says why this node cannot start tasks; absent while it can.
	Unfit string `json:"unfit,omitempty"`
	// Uncommitted is for how many seconds this voter has waited for a commit; absent unless that is too long.
	Uncommitted float64 `json:"uncommitted_seconds,omitempty"`
	// ZoneMajority is the zone that holds a majority of the votes although members in other
	// zones could vote; absent if there is none.
	ZoneMajority *ZoneVotes `json:"zone_majority,omitempty"`
	// EphemeralMajority warns that members which joined with --forget-after hold a majority of
	// the votes, and says what to do; absent if they do not.
	EphemeralMajority string `json:"ephemeral_majority,omitempty"`
	// Fallbacks names the members that were forced off their address within the last day, and
	// have not returned; absent if there are none.
	Fallbacks string `json:"address_fallbacks,omitempty"`
	// StateMachines are those that programs replicate, as far as this node has applied the log.
	StateMachines []StateMachine `json:"state_machines,omitempty"`
	// Damage says which file of this node's data directory was found damaged, and what to do;
	// absent if none was.
	Damage string `json:"damage,omitempty"`
	// RoundTrip is that to the leader or to a majority of the voters, whichever is longer.
	RoundTrip float64 `json:"round_trip_seconds"`
	// Slack is how much longer this node's timeouts are because it is short of processor time.
	Slack float64 `json:"slack_seconds,omitempty"`
	// WrongClocks are those of the voters and this node that differ from most voters'.
	WrongClocks []WrongClock `json:"wrong_clocks,omitempty"`
	// Problems is set by hb status and hb top. In the API, GET /v1/problems has them.
	Problems []Problem `json:"problems,omitzero"`
}

// Stored is how many bytes of tasks' files a node stores, and how many files are arriving.
type Stored struct {
	Bytes    int64 `json:"bytes"`
	Arriving int   `json:"arriving"`
}

// Work counts tasks. Queued wait for a member, Held for other tasks or their time, and
// Assigned have been given to a member. Ended are those that have ended since this node
// started, by status.
type Work struct {
	Queued   int               `json:"queued"`
	Held     int               `json:"held"`
	Assigned int               `json:"assigned"`
	Ended    map[string]uint64 `json:"ended"`
}

// Spec is the body of POST /v1/tasks. Task is an ID that the client makes up, so that it
// can repeat the request; without one, a repeated request submits a second task. Choose its
// last four bytes at random: elements and failure hooks get the IDs next to their task's, and
// a task that would share an ID with another is refused.
type Spec struct {
	Task *string  `json:"task"`
	Name string   `json:"name"`
	Argv []string `json:"argv"`
	Args []string `json:"args"` // arguments for the defined task Name, instead of argv
	Env  []string `json:"env"`  // K=V
	Cwd  string   `json:"cwd"`
	// Escaped says that in argv, args, env and cwd a byte that is not UTF-8 is written like
	// \xfc, and a backslash as \\.
	Escaped   bool     `json:"escaped"`
	On        string   `json:"on"`             // a node's name or ID, or @leader
	Where     []string `json:"where"`          // tag=V, tag!=V
	Pool      string   `json:"pool,omitempty"` // of the workers that are to run it
	Once      bool     `json:"once"`
	Retries   uint32   `json:"retries"`
	TimeLimit float64  `json:"time_limit_seconds"` // 0: none
	Key       string   `json:"key"`
	Priority  string   `json:"priority"`     // low, normal (or empty), high
	Weight    float64  `json:"weight"`       // seconds that it should take; 0: unknown
	Keep      float64  `json:"keep_seconds"` // how long its record is kept; 0: the usual time
	NoQueue   bool     `json:"no_queue"`
	Prefer    string   `json:"prefer"` // idle, or empty
	Exclusive string   `json:"exclusive"`
	Need      []string `json:"need"`    // what it reserves on its member: gpu=1, mem=16G, cpus=0.5
	AtMost    []string `json:"at_most"` // KEY=N: at most N tasks with this key run at once
	Array     uint32   `json:"array"`   // how many elements; 0: it is a single task
	// Items has a line for each element of Array, which replaces {} in Argv and Args.
	Items *Blob `json:"items"`
	// Columns repeats how Items says that its lines are split into {1}, {2} and so on.
	Columns *Columns `json:"columns,omitempty"`
	// NoTruncate pauses the task when its member has no room for more output, until the
	// output has been read.
	NoTruncate bool   `json:"no_truncate"`
	All        bool   `json:"all"` // one element for each member
	Parallel   uint32 `json:"parallel"`
	// MaxFailures is after how many failed elements no more are started. -1: any number may
	// fail; 0: one with Parallel, otherwise any number.
	MaxFailures int32  `json:"max_failures"`
	SkipDown    bool   `json:"skip_down"`
	Rerun       bool   `json:"rerun"` // run it again if its result is unknown, despite On, All or a member's run_once
	Stdin       []byte `json:"stdin"` // base64
	OnFailure   string `json:"on_failure"`
	// After are the IDs of tasks that must succeed before it starts, AfterEnded of those that
	// must end, whatever their result. At is when it starts; null: at once.
	After      []string   `json:"after"`
	AfterEnded []string   `json:"after_ended"`
	At         *time.Time `json:"at"`
	// From names tasks whose results each attempt finds in its directory, as ID, ID.N or ID:PATH. The task waits
	// for them as for After, or for their retries. It needs hb 0.13 on all members.
	From []string `json:"from,omitempty"`
	// Files is a tar archive. Each attempt runs in a new directory, into which the archive is
	// unpacked; without an ID the directory is empty.
	Files *Blob `json:"files"`
	// Input is its standard input, instead of Stdin.
	Input *Blob `json:"input"`
	// Place is where Files are copied to; such a task has no command.
	Place *Target `json:"place"`
	// Check must succeed on each machine of All after the task's own command.
	Check *Check `json:"check,omitempty"`
	// Fetch is stored with the task.
	Fetch *FetchPlan `json:"fetch,omitempty"`
	// Here runs the command with Umask, and sets OMP_NUM_THREADS to the processors of Need unless
	// Env has it. hb run --here also fills in Cwd and Env.
	Here  bool   `json:"here,omitempty"`
	Umask uint32 `json:"umask,omitempty"`
	// Grace is the time between SIGTERM and SIGKILL, as far as the member allows; 0: the default.
	Grace float64 `json:"grace_seconds,omitempty"`
	// Urgent lets the task start although all slots are taken. It is for administrators.
	Urgent bool `json:"urgent,omitempty"`
	// Signal, like USR1, goes to the command alone when its grace begins, in place of SIGTERM to
	// all its processes. Like Environment, it is not for defined tasks.
	Signal string `json:"signal,omitempty"`
	// Environment has variables that other users cannot see, each as K=V and a zero byte, after
	// the line "hb.environment/1". Upload it last: members delete it once it has been unused for
	// two minutes. Env takes precedence. Such a task runs on workers only with Pool.
	Environment *Blob `json:"environment,omitempty"`
	// Replicate copies the output, and the files that Fetch names, to other members before the task
	// ends. Workers always do that.
	Replicate bool `json:"replicate,omitempty"`
	// User is whom the command runs as. It is for administrators, and closes the task to all other
	// users.
	User string `json:"user,omitempty"`
	// RetryDelay is the time between a failure and the next attempt; 0: a few seconds.
	RetryDelay float64 `json:"retry_delay_seconds,omitempty"`
	// Exec runs the command by the rules of hb exec: at once or never, as the caller's user unless User is
	// set, and through outages. It needs All, is for administrators, and not for schedules.
	Exec bool `json:"exec,omitempty"`
	// KeepOrder starts the lines of Items in their order, instead of those with large files first.
	KeepOrder bool `json:"keep_order,omitempty"`
}

// EnvironmentHeader begins the blob of Spec.Environment. It tells each machine with a copy to
// delete that soon after the last record that names it.
const EnvironmentHeader = "hb.environment/1\n"

// The limits of Spec.Environment, in bytes and in variables.
const (
	MaxEnvironment = 1 << 20
	MaxVariables   = 4096
)

// Blob is the answer of POST /v1/files: bytes that members store for tasks.
type Blob struct {
	ID   string `json:"id"` // a hash of the contents
	Size int64  `json:"size"`
}

// Element is one element of a task.
type Element struct {
	N      uint32  `json:"n"`
	Node   *string `json:"node"` // null: no member has it yet
	Status string  `json:"status"`
	Exit   *int    `json:"exit"`
	Item   *string `json:"item"`             // as in Task
	ItemN  uint32  `json:"item_n,omitempty"` // as in Task
	// Step is what it does on its member if the task runs on one after another: command,
	// reboot or check.
	Step *string `json:"step"`
	// Started is when the leader gave a step to its member. Only steps have it.
	Started *time.Time `json:"started,omitempty"`
	// Ended is when the log recorded the end of a step that has started.
	Ended       *time.Time `json:"ended,omitempty"`
	OutOfMemory bool       `json:"out_of_memory,omitempty"` // as in Result
	// Uncopied reports that its machine should have handed over its results, but the members lack some.
	Uncopied bool `json:"uncopied,omitempty"`
	// Worker is true if the machine is a worker, and not a member.
	Worker bool `json:"worker,omitempty"`
	// Retried is true if it has had more than one attempt.
	Retried bool `json:"retried,omitempty"`
	// Unstarted is true if it is for one machine, and has ended without having started there.
	Unstarted bool `json:"unstarted,omitempty"`
	// Took is how long its last attempt ran, once it has ended.
	Took float64 `json:"took_seconds,omitempty"`
	// ID is set only with ?newest=true. It names the element, of the task or of a retry, that the other fields
	// are about. N is then 0 for a machine that only a retry has reached.
	ID string `json:"id,omitempty"`
}

// Missing is a member that a task for all members could not reach.
type Missing struct {
	Node  string     `json:"node"`
	Why   string     `json:"why"` // down, drained
	Since *time.Time `json:"since"`
}

// Explanation is the shape hb.explanation/1: which member the leader would give a task to,
// and why.
type Explanation struct {
	Schema     string      `json:"schema"`
	Choice     *string     `json:"choice"` // null: the task would wait
	Demand     *float64    `json:"demand_seconds"`
	Candidates []Candidate `json:"candidates"`
	// Once is the member whose hb.toml has run_once = true, if the task would run at most
	// once only because of that.
	Once *string `json:"once"`
	// Warnings is as in Submitted.
	Warnings []string `json:"warnings,omitempty"`
}

// Candidate is a member as the leader sees it when it chooses one for a task.
type Candidate struct {
	Node       string   `json:"node"`
	Busy       *int     `json:"busy"`
	Slots      *int     `json:"slots"`
	Others     *float64 `json:"others_share"` // how much of the machine other programs use, from 0 to 1
	Slowness   float64  `json:"slowness"`
	Completion *float64 `json:"completion_seconds"`
	Why        *string  `json:"why"`    // what keeps the task from running there now
	Stress     *int     `json:"stress"` // 0 to 1000
	// FreeMemory is how many bytes of memory the member reports as available.
	FreeMemory *int64 `json:"free_memory_bytes,omitempty"`
	// LastRuns says how the last tasks of the same job have fared there.
	LastRuns *string `json:"last_runs,omitempty"`
	// Obstacle is down or drained if the member could run the task otherwise.
	Obstacle core.Cause `json:"obstacle,omitempty"`
}

// Submitted is the shape hb.submitted/1; Node is null while it is queued.
type Submitted struct {
	Schema string  `json:"schema"`
	Task   string  `json:"task"`
	Index  string  `json:"index"`
	Node   *string `json:"node"`
	// Copies is how many members have the task's files on disk; null: it has no files.
	Copies *int `json:"copies"`
	// UnmetNeed says what the task needs that no worker of its pool has yet. It waits for such a worker.
	UnmetNeed string `json:"unmet_need,omitempty"`
	// AtRisk says why the files have too few copies. The members try to make more.
	AtRisk string `json:"at_risk,omitempty"`
	// Warnings names the options that members would shorten, and the members that a retry avoids.
	Warnings []string `json:"warnings,omitempty"`
}

// Task is the shape hb.task/1: everything that the cluster knows about a task.
type Task struct {
	Schema    string     `json:"schema"`
	ID        string     `json:"id"`
	Name      string     `json:"name"`
	Argv      []string   `json:"argv"` // empty for a task that hb.toml defines
	Args      []string   `json:"args"` // arguments for such a task
	Status    string     `json:"status"`
	Reason    *string    `json:"reason"`
	Key       *string    `json:"key"`
	On        *string    `json:"on"`
	Where     []string   `json:"where"`
	Pool      string     `json:"pool,omitempty"`
	Once      bool       `json:"once"`
	Retries   uint32     `json:"retries"`
	TimeLimit *float64   `json:"time_limit_seconds"`
	Cwd       *string    `json:"cwd"`
	Env       []string   `json:"env"`
	Escaped   bool       `json:"escaped"` // as in Spec
	Index     string     `json:"index"`
	Submitted *time.Time `json:"submitted"`
	Ended     *time.Time `json:"ended"`
	Attempts  []Attempt  `json:"attempts"`
	// Exit is the exit code of a command that waits for the task. It is null until the task
	// has ended, and stays null if nobody knows the result.
	Exit   *int    `json:"exit"`
	Result *Result `json:"result"`

	Priority  string    `json:"priority"`
	Weight    *float64  `json:"weight"`
	Keep      *float64  `json:"keep_seconds"`
	Prefer    *string   `json:"prefer"`
	Exclusive *string   `json:"exclusive"`
	OnFailure *string   `json:"on_failure"`
	All       bool      `json:"all"`
	Elements  []Element `json:"elements"`
	Missing   []Missing `json:"missing"`
	// Waiting is why it is still queued or held, and Candidates are the members that could
	// run it. They are null and empty if the task does not wait, or there is no leader.
	Waiting    *string     `json:"waiting"`
	Candidates []Candidate `json:"candidates"`

	Files *Blob `json:"files"` // as in Spec
	Input *Blob `json:"input"`
	Items *Blob `json:"items"`
	// By is the user who submitted it, or set its schedule, as USER@MEMBER.
	By *string `json:"by"`

	After      []string   `json:"after"` // as in Spec
	AfterEnded []string   `json:"after_ended"`
	At         *time.Time `json:"at"`
	Chain      []string   `json:"chain"` // the schedules with --event that led to it, one after another
	Need       []string   `json:"need"`  // as in Spec
	AtMost     []string   `json:"at_most"`

	// Item is the line of an element, if Items has one for it. Only GET /v1/tasks/ID tells it,
	// also for each of Elements. ItemLost is why the lines are not known.
	Item     *string `json:"item"`
	ItemLost *string `json:"item_lost"`
	// Schedule is the schedule that submitted it.
	Schedule *string `json:"schedule"`
	// ItemN is the number of that line, or of an array's element, which a retry keeps.
	ItemN uint32 `json:"item_n,omitempty"`
	// Columns is as in Spec. Its names are hidden from those who may not see the lines.
	Columns *Columns `json:"columns,omitempty"`
	// ItemsAreNumbers says that the task repeats elements of an array, and has no lines.
	ItemsAreNumbers bool `json:"items_are_numbers,omitempty"`
	// Fetch is as in Spec. Only the user who submitted the task sees it.
	Fetch *FetchPlan `json:"fetch,omitempty"`
	// ReasonCause classifies Reason: cancelled, not-started, skipped or other.
	ReasonCause core.Cause `json:"reason_cause,omitempty"`
	// WaitingCause classifies Waiting: held, no-member, not-its-turn, backoff, no-slot, no-memory, key, at-most
	// or other.
	WaitingCause core.Cause `json:"waiting_cause,omitempty"`
	// From is as in Spec.
	From []string `json:"from,omitempty"`
	// RetryOf is the task that this one, or the task of this element, repeats.
	RetryOf string `json:"retry_of,omitempty"`
	// RetriedAs lists the later retries that its owner or an administrator has asked for, the oldest first.
	// Only GET /v1/tasks/ID, a cancellation, and the wait for a task that has not succeeded tell it.
	RetriedAs []Retry `json:"retried_as,omitempty"`
	// Transfer names the transfer of files for which the task or one of its elements waits.
	Transfer string `json:"transfer,omitempty"`
	// KeyHolder is the task that holds the exclusive key for which this one waits.
	KeyHolder string `json:"key_holder,omitempty"`

	Array       uint32  `json:"array,omitempty"` // as in Spec
	Parallel    uint32  `json:"parallel,omitempty"`
	MaxFailures int32   `json:"max_failures,omitempty"`
	SkipDown    bool    `json:"skip_down,omitempty"`
	Rerun       bool    `json:"rerun,omitempty"`
	NoQueue     bool    `json:"no_queue,omitempty"`
	NoTruncate  bool    `json:"no_truncate,omitempty"`
	Here        bool    `json:"here,omitempty"`
	Umask       uint32  `json:"umask,omitempty"`
	Grace       float64 `json:"grace_seconds,omitempty"`
	Urgent      bool    `json:"urgent,omitempty"`
	Exec        bool    `json:"exec,omitempty"`
	Check       *Check  `json:"check,omitempty"`
	Signal      string  `json:"signal,omitempty"`
	Environment *Blob   `json:"environment,omitempty"`
	// AskedGrace and AskedTimeLimit are what the submitter asked for, if a member has shortened it.
	// Grace and TimeLimit are then the values in force: of the last attempt, or the shortest of any element.
	AskedGrace     float64 `json:"asked_grace_seconds,omitempty"`
	AskedTimeLimit float64 `json:"asked_time_limit_seconds,omitempty"`
	// AskedNeed is what the submitter asked for, if the task's definition allows less memory or
	// fewer processors. Need then has the limits in force.
	AskedNeed []string `json:"asked_need,omitempty"`
	// FailuresOn lists the members on which the failures of its elements gather.
	FailuresOn []MemberFailures `json:"failures_on,omitempty"`
	Replicate  bool             `json:"replicate,omitempty"`
	User       string           `json:"user,omitempty"`
	RetryDelay float64          `json:"retry_delay_seconds,omitempty"`
	// Changes is added to a failed run by hb task show and hb web, from GET /v1/tasks/{id}/changes.
	Changes *Changes `json:"changes,omitempty"`
	// NotBefore is when the jitter or the retry delay of a queued task ends.
	NotBefore *time.Time `json:"not_before,omitempty"`

	Progress *Progress `json:"progress,omitempty"` // of a task with elements
	// KeptOn names the workers that have not confirmed a deletion. Only its response has it.
	KeptOn []string `json:"kept_on,omitempty"`
	// ElementResults is absent unless an element has ended on a worker, or with Replicate.
	ElementResults *ElementResults `json:"element_results,omitempty"`
	// ElementPage is absent unless the request has limited the elements.
	ElementPage *ElementPage `json:"element_page,omitempty"`
}

// Output is the shape hb.output/1: a piece of a task's output. The last line of the stream
// has the task instead.
type Output struct {
	Schema  string `json:"schema"`
	Attempt uint32 `json:"attempt"`
	Stream  string `json:"stream"`    // stdout, stderr
	Offset  uint64 `json:"offset"`    // where Data begins in the attempt's output, both streams counted
	Gap     uint64 `json:"gap_bytes"` // bytes that are missing just before Data
	Data    []byte `json:"data"`      // base64
	Task    *Task  `json:"task"`
	// Raw is how many bytes follow the line, in the place of Data. Only ?raw=true sets it.
	Raw int `json:"raw_bytes,omitempty"`
	// Waiting is why the output of a worker does not come. Such a line has nothing else.
	Waiting string `json:"waiting,omitempty"`
	// Total is how many bytes the last attempt has printed, or 0 if they were not counted. Only the
	// line with a Task that has ended has it.
	Total uint64 `json:"total_bytes,omitempty"`
	// Cut is set in the last line if the stream lacks the end of the last attempt's output.
	Cut bool `json:"cut,omitempty"`
}

// Event is the shape hb.event/1.
type Event struct {
	Schema  string    `json:"schema"`
	Cursor  string    `json:"cursor"`
	Time    time.Time `json:"time"`
	Kind    string    `json:"kind"`
	Subject string    `json:"subject"`
	Detail  string    `json:"detail"`
	// Index is that of the log entry that tells of it; null: only this node saw it.
	Index *string `json:"index"`
	// By is the user who caused it, as USER@MEMBER; null: no user did.
	By *string `json:"by"`
	// MissingSince is, for a gap, from when events are missing, if that is known. They are
	// missing up to Time.
	MissingSince *time.Time `json:"missing_since,omitempty"`
}
