// Package linux wraps what hb needs of the operating system besides the network: the boot
// clock, users and groups, file descriptors, OOM scores, timer slack and sd_notify(3).
package linux
