package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"hb/core"
)

// endFile, in a node's data directory, says why the node has ended by itself: the reason in
// its first line, what to do in the second.
const endFile = "ended"

// KeepEnd keeps why the node of a data directory has ended by itself, for hb doctor on
// machines where no systemd knows it. Nil removes that: it holds no more.
func KeepEnd(data string, end error) {
	path := filepath.Join(data, endFile)
	if end == nil {
		_ = os.Remove(path) // mostly there is none
		return
	}
	why, hint := end.Error(), ""
	var f *core.Fault
	if errors.As(end, &f) {
		why, hint = f.Message, f.Hint
		if f.Code == core.CodeBusy { // another node has the directory, and goes on
			return
		}
	}
	_ = os.WriteFile(path, []byte(line(why)+"\n"+line(hint)+"\n"), 0o600) // a full disk is told of by itself
}

func line(text string) string { return strings.ReplaceAll(text, "\n", " ") }

// KeptEnd reads what KeepEnd wrote; empty: nothing.
func KeptEnd(data string) (why, hint string) {
	text, err := os.ReadFile(filepath.Join(data, endFile))
	if err != nil {
		return "", ""
	}
	why, hint, _ = strings.Cut(strings.TrimSpace(string(text)), "\n")
	return why, hint
}
