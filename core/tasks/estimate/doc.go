// Package estimate guesses how long a task takes on a member. It is a pure part of the leader's
// dispatcher, and learns from the results of successful runs.
//
// A job is the tasks that should take equally long: those of one user with the same --name, or
// else with the same command and list. With --weight, its times count per second of weight.
// The size of a line's own files counts as its weight for as long as that predicts the list's runs better.
//
// # Guesses
//
// The Length of a job is the median of its last 32 runs, as on an average member. Until one has
// ended, the --weight stands in, or else the other runs of the same program.
//
// The part of that time that the job computes takes longer on a Member that reports a slow
// processor, or other programs' load. The part that it waits does not.
//
// Each member also has a learned factor. A run that takes longer than its job's runs on other
// members raises it, as a lost game lowers an Elo rating, and the less so the more that job's runs
// vary anyway. The factor stays within 8, and half of it is forgotten in an hour.
//
// Any of this can be wrong, so it only orders members and tasks.
//
// # Evidence
//
// Model.Runs returns what a job's last runs on one member really took, and Model.Scaled what its
// runs elsewhere imply for that processor. Only these justify an empty slot. They expire after ten
// times the length of a run, so that checking them with another task wastes a tenth at most.
package estimate
