package balance

import "time"

// These are the figures that hb-limits(7) promises, and the only bounds of the judge. A test compares them with that
// page. They are not the dispatcher's constants, and do not follow them: a figure may only become stricter.
const (
	// slack is added to each time, for reports and commits.
	slack = 10 * time.Second

	// priorityHeadStart is for how long a task goes before another, for each level of priority between them.
	priorityHeadStart = 10 * time.Minute
	// lengthHeadStart is how much later a longer task of the same job may be submitted, and still start first.
	lengthHeadStart = 10 * time.Minute

	// overtakesAllowed is how many tasks may overtake one before its wait is bounded, and overtakesWithKey
	// the same for a task with an exclusive key.
	overtakesAllowed = 8
	overtakesWithKey = 16
	// That bound is overtakenWait, or overtakenWaitHigh at high priority, plus overtakerRuns times
	// the run time of the longest task that has overtaken it.
	overtakenWait     = time.Minute
	overtakenWaitHigh = 10 * time.Second
	overtakerRuns     = 3
	// waitGrowth multiplies the first part for each running task of the same user that had waited as long.
	waitGrowth = 4

	// emptyAllowed is how long a slot may stay empty beside a task that fits there.
	emptyAllowed = time.Minute
	// roomierWait is how long a task waits for a machine on which other programs leave it enough memory.
	roomierWait = 2 * time.Minute
	// maxKept is how many machines may be kept for one task.
	maxKept = 2
	// If a task in the way never ends, a machine is kept for keptInVain, plus keptWaits times as long as
	// the large task has waited, plus keptRuns times the run time of the machine's longest task.
	keptInVain = 2 * time.Minute
	keptWaits  = 3
	keptRuns   = 2

	// fullWithin is how lately each other machine must have lacked room for a task that fails for lack of it.
	fullWithin = 5 * time.Minute
	// A line moves after at most moveAfterRuns times what an idle machine needs for it, and at most maxMoves
	// times under one leader.
	moveAfterRuns = 3
	maxMoves      = 2
)
