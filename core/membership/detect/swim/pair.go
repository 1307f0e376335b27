package swim

// inPair reports whether only one other member lives.
//
// Lifeguard tells this node's faults from its target's with the help of further members. In a pair
// nobody can confirm a suspicion, and every outage of the other member would spoil this node's health.
func (s *swim) inPair() bool { return s.table.Living() <= 2 }
