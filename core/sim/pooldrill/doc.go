// Package pooldrill runs many seeds of sim.PoolDrill, in which a worker lies while machines and
// links fail. That takes minutes, and go test gives each package only ten.
package pooldrill
