// Package resources measures the machine: its memory and processors, its load, and the speed
// of a core.
//
// It starts no goroutines, and the loop calls nothing here.
package resources
