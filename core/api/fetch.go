package api

import "time"

// FetchPlan is where the submitter of a task wants its results.
type FetchPlan struct {
	Paths   []string `json:"paths"`   // PATH[:TO], as for hb run --fetch
	Exclude []string `json:"exclude"` // patterns, as for hb run --exclude
	// Sent is when the task's files were sent, by the submitter's clock. A fetch keeps a backup of
	// each file that has changed since.
	Sent *time.Time `json:"sent"`
	// Waited reports that the submitter fetches as the task ends, as hb run does. hb fetch then
	// copies all files by default, not only Paths.
	Waited bool `json:"waited"`
}
