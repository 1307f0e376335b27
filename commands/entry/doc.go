// Package entry starts hb on Linux. On other systems it says that hb needs Linux, where the
// commands themselves would not compile.
package entry
