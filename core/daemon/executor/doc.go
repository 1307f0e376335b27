// Package executor runs attempts through the runner process (core/tasks/runnerd), which
// outlives the daemon. It provides their files and secrets, and reports when none can start.
//
// At its start, and whenever the runner was lost, the node lists the attempts that it expects
// (Adopt). That begins a session, whose orders are queued until a runner is connected.
//
// Goroutines: supervise, disconnectOnStop, the fitness check, and one for each attempt whose
// files are fetched and each answer that does not come from the runner. The loop, and only the
// loop, calls Order, FetchFiles, Observe, SetPolicy, SetID and, after a disk error, Explain.
package executor
