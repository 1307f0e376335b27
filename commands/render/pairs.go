package render

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"github.com/olekukonko/tablewriter/pkg/twwidth"
)

// Pairs prints a page of names and what they stand for, one a line. What is wider than
// the terminal is broken between words; a width of 0 breaks nothing. The values of the
// names in commands are never broken, because a shell would run each part on its own.
func Pairs(w io.Writer, pairs [][2]string, width int, color bool, commands ...string) error {
	widest := 0
	for _, p := range pairs {
		widest = max(widest, twwidth.Width(Safe(p[0])))
	}
	var b bytes.Buffer
	for _, p := range pairs {
		name, lines := Safe(p[0]), broken(Safe(p[1]), width, widest+gap)
		if slices.Contains(commands, p[0]) {
			lines = []string{Safe(p[1])}
		}
		for i, line := range lines {
			if color && len(lines) == 1 {
				line = paint(line)
			}
			lead := name + strings.Repeat(" ", widest-twwidth.Width(name)+gap)
			if i > 0 {
				lead = strings.Repeat(" ", hang(width, widest+gap))
			}
			b.WriteString(strings.TrimRight(lead+line, " ") + "\n")
		}
	}
	_, err := w.Write(b.Bytes())
	return err
}
