package api

import "time"

// Voters is the shape hb.voters/1: which members vote, and why. Without a leader,
// settled is null.
type Voters struct {
	Schema   string  `json:"schema"`
	Target   int     `json:"target"`   // how many are to vote
	Voting   int     `json:"voting"`   // how many vote now
	Survives int     `json:"survives"` // how many of them may still fail
	Leader   *string `json:"leader"`
	Changing bool    `json:"changing"` // a change of the voters is under way
	Settled  *bool   `json:"settled"`  // the leader has nothing left to change
	Members  []Voter `json:"members"`
	// WrongClocks are those of the voters and of this node that disagree with most voters
	// or, if no clock has a majority, with this node.
	WrongClocks []WrongClock `json:"wrong_clocks"`
}

// Voter is one member's part in the log.
type Voter struct {
	ID      string     `json:"id"`
	Name    string     `json:"name"`
	Role    string     `json:"role"`   // leader, voter, learner, member
	Agreed  *string    `json:"agreed"` // up, down, left
	Status  *string    `json:"status"` // as this node sees it
	Wish    string     `json:"wish"`   // auto, promoted, demoted
	Match   *string    `json:"match"`  // the last log entry that it has, as far as the leader knows
	Applied *string    `json:"applied"`
	Zone    *string    `json:"zone"`
	Since   *time.Time `json:"since"`
	Why     string     `json:"why"`
}

// Keys is the shape hb.keys/1: the generations of the key that encrypts datagrams,
// newest first. Missing are the names of members for which the newest is not encrypted
// yet.
type Keys struct {
	Schema  string   `json:"schema"`
	Keys    []Key    `json:"keys"`
	Missing []string `json:"missing"`
}

// Key is one generation of the key, without the key itself.
type Key struct {
	Generation uint32     `json:"generation"`
	State      string     `json:"state"` // current, accepted, unread, retired
	Since      *time.Time `json:"since"`
	Index      string     `json:"index"`   // of the log entry that brought it
	Members    *int       `json:"members"` // how many members have it, if it is the newest
	Why        string     `json:"why"`
}

// Positions is the shape hb.positions/1: how far the log of each member is. Commit is
// the highest index that any member knows to be committed.
type Positions struct {
	Schema  string     `json:"schema"`
	Commit  *string    `json:"commit"`
	Members []Position `json:"members"`
}

// Position is how far one member's log is; what the member has not told is null.
type Position struct {
	ID       string  `json:"id"`
	Name     string  `json:"name"`
	Role     string  `json:"role"`
	Status   string  `json:"status"`
	Self     bool    `json:"self"`
	Answered bool    `json:"answered"`
	Term     *string `json:"term"`
	Commit   *string `json:"commit"`
	Applied  *string `json:"applied"`
	Lag      *int64  `json:"lag"`      // committed entries that it has not applied yet
	Match    *string `json:"match"`    // the last entry that it has, as far as the leader knows
	First    *string `json:"first"`    // the oldest entry it still has
	Last     *string `json:"last"`     // the newest, committed or not
	Snapshot *string `json:"snapshot"` // index of its newest snapshot
}

// ZoneVotes is how many voters have a value of the tag zone.
type ZoneVotes struct {
	Zone  string `json:"zone"`
	Votes int    `json:"votes"`
}
