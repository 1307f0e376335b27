package api

// An ElementPage describes all elements of a task whose record lists only some of them.
type ElementPage struct {
	Counts   map[string]int `json:"counts"`   // of all elements, by status
	Matching int            `json:"matching"` // how many elements match the search
}

// ElementRanks is the number of values that [ElementRank] returns.
const ElementRanks = 4

// ElementRank returns the place of a status in a page of elements, counted from 0. Failed elements
// come first, then running ones, and successful ones last.
func ElementRank(status string) int {
	switch status {
	case Failed, TimedOut, Unknown:
		return 0
	case Running, Assigned, Cancelling:
		return 1
	case Succeeded:
		return 3
	}
	return 2
}
