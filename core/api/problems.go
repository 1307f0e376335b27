package api

// TaskProblems is the shape hb.task-problems/1: what the leader has noticed about failing tasks.
type TaskProblems struct {
	Schema   string        `json:"schema"`
	Problems []TaskProblem `json:"problems"`
}

// TaskProblem is a member that fails a job that succeeds on others, or a task that is lost again
// and again.
type TaskProblem struct {
	Kind string `json:"kind"` // member-fails or task-lost
	Task string `json:"task"` // the last one that failed, as ID or ID.N
	Node string `json:"node"` // where that was
	What string `json:"what"` // a sentence for people
}
