package journal

import "fmt"

// These are the formats of the lines in a journal's file. Quoting keeps names that are not UTF-8
// intact. A line that was cut off lacks its last word, and is ignored.
const (
	entryFormat   = "add %d %q %d %d %d %d %q %q %q %t %t %t %t %t end"
	removalFormat = "remove %d %q end"
)

// appendEntry appends the line that adds e. The newline comes first, so that it also ends a line
// that was cut off.
func appendEntry(b []byte, e Entry) []byte {
	return fmt.Appendf(b, "\n"+entryFormat,
		e.Dir, e.Name, e.Inode, e.Size, e.Modified, e.Changed, e.Line, e.Run, e.Source, e.Partial, e.Replaced, e.ReadOnly, e.Temporary, e.Pending)
}

func parseEntry(line string) (e Entry, ok bool) {
	_, err := fmt.Sscanf(line, entryFormat,
		&e.Dir, &e.Name, &e.Inode, &e.Size, &e.Modified, &e.Changed, &e.Line, &e.Run, &e.Source, &e.Partial, &e.Replaced, &e.ReadOnly, &e.Temporary, &e.Pending)
	return e, err == nil
}

// appendRemoval appends the line that removes the entry for p.
func appendRemoval(b []byte, p Place) []byte {
	return fmt.Appendf(b, "\n"+removalFormat, p.Dir, p.Name)
}

func parseRemoval(line string) (p Place, ok bool) {
	_, err := fmt.Sscanf(line, removalFormat, &p.Dir, &p.Name)
	return p, err == nil
}
