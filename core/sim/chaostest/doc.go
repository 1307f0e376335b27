// Package chaostest tests whole runs of the simulator under random faults. They take minutes, and
// go test gives each package only ten, so they are apart from the scripted scenarios of core/sim.
package chaostest
