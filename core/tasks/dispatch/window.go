package dispatch

// To place a task, the leader looks at every host. If it filled a large fleet in one step, it would
// miss its heartbeats and lose the lead. So only a window of assignments is on its way through the
// log at a time, and each one that is applied makes room for the next.
const (
	// windowLooks is the size of the window times the number of hosts.
	windowLooks = 1 << 16
	minWindow   = 16
)

// windowFull reports whether further tasks must wait until some assignments have been applied.
func (m *Machine) windowFull() bool {
	return len(m.plans) >= minWindow && len(m.plans)*len(m.hosts) >= windowLooks
}
