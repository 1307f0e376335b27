package wire

import (
	"fmt"

	"hb/core"
)

// Name returns the task or the element of a source, as ID or ID.N.
func (s *Source) Name() string {
	var id core.TaskID
	copy(id[:], s.Task)
	if s.Element == 0 {
		return id.String()
	}
	return fmt.Sprint(id, ".", s.Element)
}

// Word returns a source as --from takes it.
func (s *Source) Word() string {
	if s.Path == "" {
		return s.Name()
	}
	return s.Name() + ":" + s.Path
}
