// Package search has only the test that runs the generated sites of core/sim/balance. It stands apart
// because scripts/test skips the experiments of that package.
package search
