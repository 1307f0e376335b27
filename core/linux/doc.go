// Package linux wraps what hb needs of the operating system besides the network: the boot
// clock, users and groups, file descriptors, OOM scores, timer slack and sd_notify(3).
//
//	allocation  the processors, memory and GPUs that a batch system has given
//	cgroupfs    the files of control groups
//	platform    what the Go library needs of Linux, with stand-ins for other systems
//	proc        finding programs, and ending processes with all that they have started
//	systemd     a scope for tasks, and what they do not inherit from the service
package linux
