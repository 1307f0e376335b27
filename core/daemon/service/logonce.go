package service

// LogOnce remembers what has been logged. It is not safe for concurrent use.
type LogOnce map[string]bool

// First reports whether name is new. After a thousand names none is, so that a flood cannot fill
// the log.
func (s LogOnce) First(name string) bool {
	const most = 1000
	if s[name] || len(s) >= most {
		return false
	}
	s[name] = true
	return true
}
