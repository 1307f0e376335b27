package runner

// The leader waits for the grace period of each attempt on a node that stops. It cannot know which
// of its grants have arrived there, so the runner tells it.

// sayFarewell makes Held go out in this step, if the node stops.
func (m *Machine) sayFarewell() {
	if m.stops {
		m.heldSent, m.heldChanged = longAgo, true
	}
}

// awaitsAck reports whether a stopping node should stay to repeat the result of an attempt. Without
// the result, the task's next attempt would wait for all of the grace period.
func (m *Machine) awaitsAck(a *attempt) bool {
	return m.stops && a.phase == reporting && a.wait <= 2*reportFirst
}
