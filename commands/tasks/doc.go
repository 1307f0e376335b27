// Package tasks implements the commands that submit and inspect tasks: run, submit, tasks, logs,
// fetch, copy and schedule.
//
//	taskopt    the options of a task
//	follow     the output and exit codes of running tasks
//	schedule   lists and files of schedules, and the import of crontabs
package tasks
