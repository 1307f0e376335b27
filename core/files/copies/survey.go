package copies

import (
	"maps"
	"slices"

	"hb/core"
)

// waveSize is how many members a Survey asks before it looks whether it has found enough copies.
const waveSize = 16

// A Subject is a result that a Survey looks for. See Census for Origin and HandedOver, which may be
// zero if only the holders matter.
type Subject struct {
	Key        Key
	Origin     core.NodeID
	HandedOver bool
}

// A Survey finds out who has which results, one page of them at a time. It asks the members in waves,
// and then the origins of the results that have no copy. A machine that fails is not asked again,
// also not for a later page.
//
// The driver calls Begin, and answers all that Next returns until that is nothing. The zero value is
// ready to use.
type Survey struct {
	silent map[core.NodeID]bool

	subjects  []Subject
	found     []Census              // by subject
	wanted    int                   // so many holders end the search for a subject
	members   []core.NodeID         // those that have yet to be asked
	origins   map[core.NodeID]bool  // see Begin
	atOrigins bool                  // all members have answered
	asked     map[core.NodeID][]int // the subjects of the open question to each machine
}

// Begin starts a page. Origins has those of the subjects' origins that are still in the cluster, and
// says whether each is up.
func (s *Survey) Begin(r Roster, subjects []Subject, origins map[core.NodeID]bool) {
	*s = Survey{silent: s.silent, subjects: subjects, origins: origins, asked: map[core.NodeID][]int{}}
	if s.silent == nil {
		s.silent = map[core.NodeID]bool{}
	}
	var up []core.NodeID
	voters := 0
	for _, m := range r.Members {
		if m.Up {
			up = append(up, m.ID)
		}
		if m.Voter {
			voters++
		}
	}
	s.wanted = Wanted(len(r.Members), voters)
	s.found = make([]Census, len(subjects))
	for i, subject := range subjects {
		s.found[i] = Census{Silent: len(r.Members) - len(up), Origin: subject.Origin, HandedOver: subject.HandedOver}
	}
	if len(subjects) > 0 {
		s.members = Rank(subjects[0].Key, up)
	}
}

// Next returns questions that can be asked at the same time. One of them may be for this machine.
func (s *Survey) Next() (asks []Ask) {
	for len(asks) == 0 && !s.atOrigins {
		if len(s.members) > 0 {
			s.planWave()
		} else {
			s.planOrigins()
		}
		for _, id := range slices.Sorted(maps.Keys(s.asked)) {
			ask := Ask{ID: uint64(id), To: id}
			if s.silent[id] {
				s.Answer(Answered{ID: ask.ID})
				continue
			}
			for _, i := range s.asked[id] {
				ask.Keys = append(ask.Keys, s.subjects[i].Key)
			}
			asks = append(asks, ask)
		}
	}
	return asks
}

func (s *Survey) planWave() {
	wave := s.members[:min(len(s.members), waveSize)]
	s.members = s.members[len(wave):]
	var open []int
	for i, c := range s.found {
		if len(c.Holders) < s.wanted {
			open = append(open, i)
		}
	}
	if len(open) == 0 {
		return
	}
	for _, id := range wave {
		s.asked[id] = open
	}
}

func (s *Survey) planOrigins() {
	s.atOrigins = true
	for i, c := range s.found {
		up, present := s.origins[c.Origin]
		if !present || c.Fate() == Copied {
			continue
		}
		s.found[i].OriginMayHave = true
		if up {
			s.asked[c.Origin] = append(s.asked[c.Origin], i)
		}
	}
}

// Answer takes the answer to one of the questions of Next.
func (s *Survey) Answer(a Answered) {
	id := core.NodeID(a.ID)
	silent := len(a.Has) != len(s.asked[id])
	s.silent[id] = silent
	for n, i := range s.asked[id] {
		switch c := &s.found[i]; {
		case s.atOrigins:
			c.OriginMayHave = silent || a.Has[n]
		case silent:
			c.Silent++
		case a.Has[n]:
			c.Holders = append(c.Holders, id)
		}
	}
	delete(s.asked, id)
}

// Found returns the census of each subject of the page.
func (s *Survey) Found() []Census { return s.found }

// HasAnswered reports whether a machine was asked, and has answered every time.
func (s *Survey) HasAnswered(id core.NodeID) bool {
	silent, asked := s.silent[id]
	return asked && !silent
}
