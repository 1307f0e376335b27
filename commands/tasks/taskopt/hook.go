package taskopt

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"hb/commands/console"
	"hb/core/text/shellwords"
)

// systemPath lists the directories in which members usually find programs.
var systemPath = []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}

// warnOfHookPaths warns if --on-failure seems to rely on the task's directory or PATH.
func (o *Options) warnOfHookPaths(c *console.Console) {
	words := strings.Fields(o.OnFailure)
	for i, word := range words[:min(2, len(words))] { // ./page, or python3 page.py
		if path := o.localPath(word, i == 0); path != "" {
			c.Warn("--on-failure gets neither the task's directory nor its PATH, so it may not find "+shellwords.Quote(word),
				"write an absolute path, like "+shellwords.Quote(path))
		}
	}
}

// localPath returns the absolute path for a word that depends on the task's directory or PATH,
// and otherwise "".
func (o *Options) localPath(word string, program bool) string {
	if filepath.IsAbs(word) || strings.ContainsAny(word, "$~='\"`<>(;|&") {
		return ""
	}
	if program && !strings.Contains(word, "/") {
		path, err := exec.LookPath(word)
		if !o.Here || err != nil || slices.Contains(systemPath, filepath.Dir(path)) {
			return ""
		}
		return path
	}
	path, err := filepath.Abs(filepath.Join(o.Cwd, word))
	if err != nil {
		return ""
	}
	if info, err := os.Stat(path); program || err == nil && info.Mode().IsRegular() {
		return path
	}
	return ""
}
