// Package tasks groups the packages that decide what runs where and when, and run it.
//
//	dispatch    which member gets which task
//	estimate    how long a task takes on a member
//	exclude     which members fail a job
//	timetable   which schedules are due
//	rolling     whose turn is next in a run over all members
//	lineage     what has become of a task's work in its retries
//	runner      the life of the tasks on one machine
//	supervise   how long their processes may run, with or without a daemon
//	runnerd     the process that starts tasks, keeps their output and outlives the daemon
//	spool       the output of attempts, on disk
//	workdir     the directories in which attempts run
//	synced      which of those directories have reached the disk
//	stored      lists and deletes what ended attempts have left on the disk
//	confine     the control groups of attempts
//	runnerlink  how a daemon starts runnerd and talks to it
package tasks
