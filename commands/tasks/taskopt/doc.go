// Package taskopt declares the options of a task, and turns them into a job.
//
// table.go has one row for each option. The flags, their help, the keys of a schedule's file and
// the show commands derive from it. The rules between options are in options.go.
package taskopt
