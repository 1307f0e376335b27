package swim

// inPair reports whether only one other member lives.
//
// Lifeguard tells this node's faults from its target's with the help of further members. In a pair
// nobody can confirm a suspicion, and every outage of the other member would spoil this node's health.
func (s *swim) inPair() bool { return s.table.Living() <= 2 }

// pairSilence replaces silence in a pair. No isolation gate tells a short cut from a death there,
// so the verdict takes nearly all of the 5.5 periods that hb-guarantees(7) allows.
const pairSilence = 5.3

// silence returns for how many periods a member must not have been heard to be called dead.
func (s *swim) silence() float64 {
	if s.inPair() {
		return pairSilence
	}
	return silence
}
