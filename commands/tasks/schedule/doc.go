// Package schedule does the work of hb schedule and its subcommands.
//
//	command.go   what a run needs from the command line; add and remove
//	pause.go     pausing and resuming by names and patterns
//	list.go, show.go   schedules for people and scripts
//	file.go, export.go   reading and writing files of schedules
//	apply.go     making the cluster match such a file
//	origin.go    which schedules the file of a crontab may remove or replace
//	edit.go, edit_text.go   changing one schedule in an editor
//	import.go, convert.go   turning a crontab into such a file
//	names.go, script.go, differences.go   an imported job's name, its script, and how it differs from cron
//	locks.go, locks_convert.go   the local lock of an imported job, and what stands in for it
//	warn.go      warnings about schedules that may not do what was meant
package schedule
