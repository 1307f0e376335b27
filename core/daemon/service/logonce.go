package service

// LogOnce remembers what has been logged. It is not safe for concurrent use.
type LogOnce map[string]bool

// Full reports whether no name is new any more.
func (s LogOnce) Full() bool { return len(s) >= 1000 }

// First reports whether name is new. After a thousand names none is, so that a flood cannot fill
// the log.
func (s LogOnce) First(name string) bool {
	if s[name] || s.Full() {
		return false
	}
	s[name] = true
	return true
}
