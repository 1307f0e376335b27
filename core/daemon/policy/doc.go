// Package policy decides what may run on this member, as which user, and with which limits
// and environment. For hb exec, package login reads what a login would set.
//
// Goroutines: one for each lookup of a submitter or a --user. The loop calls Apply, which waits at most
// lookUpWait for such a lookup, and Secrets, Environment and LimitToShares.
package policy
