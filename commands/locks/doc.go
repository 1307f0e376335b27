// Package locks implements hb lock and hb leader run. Its subpackage holdd runs a program under
// a lock.
package locks
