package ledger

import (
	"fmt"
	"slices"

	"hb/core"
	"hb/core/wire"
)

// This file is commands that come twice. A node that has no answer hands its command on once
// more, perhaps to the next leader, and the log may take both. Most mean nothing the second
// time: a task has its ID, a result its fence. But whoever sets a value, drains a member or
// changes a schedule says how that is from now on, and somebody else may have said otherwise
// in between. So the ledger remembers these commands, and carries out the first alone.

// keepCarried is how many are remembered: more than come within the seconds for which a
// node hands one on.
const keepCarried = 16384

// isRepeat reports whether a command was carried out before, and remembers it.
func (s *State) isRepeat(c *wire.Command) bool {
	if s.features < core.FeaturesRepeats || c.Id == 0 || !saysHowFromNowOn(c) {
		return false
	}
	last := s.lastCarried()
	for i := len(last) - 2; i >= 0; i -= 2 {
		if last[i] == c.Id && last[i+1] == c.Proposer {
			return true
		}
	}
	if len(s.carried) >= 4*keepCarried {
		s.carried = slices.Clone(last)
	}
	s.carried = append(s.carried, c.Id, c.Proposer) // behind what a reader got
	return false
}

// lastCarried are the ID and proposer of each that is remembered, the latest last.
func (s *State) lastCarried() []uint64 { return s.carried[max(0, len(s.carried)-2*keepCarried):] }

func saysHowFromNowOn(c *wire.Command) bool {
	switch c.Body.(type) {
	case *wire.Command_SetValue, *wire.Command_Drain, *wire.Command_SetVoters, *wire.Command_SetVote,
		*wire.Command_SetSchedule, *wire.Command_DropSchedule, *wire.Command_PauseSchedule, *wire.Command_ChangeSchedules,
		*wire.Command_ChangeStateMachine:
		return true
	}
	return false
}

func (s *State) loadCarried(list []uint64) error {
	if len(list)%2 != 0 || len(list) > 2*keepCarried {
		return fmt.Errorf("%d numbers for the commands that were carried out", len(list))
	}
	s.carried = list
	return nil
}
