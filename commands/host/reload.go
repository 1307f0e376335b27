package host

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"hb/core"
	"hb/core/config"
)

// reloadNotes describes the settings that a reload has applied, and those that need a restart.
func reloadNotes(started, before, conf *config.Config) (remarks []string) {
	var taken []string
	for _, change := range config.Changes(before, conf) {
		if change.Live {
			taken = append(taken, change.Key)
		}
	}
	if len(taken) > 0 {
		remarks = append(remarks, "the node has read its configuration again and applied: "+strings.Join(taken, ", "))
	} else {
		remarks = append(remarks, "the node has read its configuration again; there was nothing to apply")
	}
	for _, change := range config.Changes(started, conf) {
		if !change.Live {
			remarks = append(remarks, change.Key+": needs a restart")
		}
	}
	return remarks
}

// checkConfigExists returns an error if the node's configuration file has disappeared, so that a
// reload does not reset it to the defaults. The path is empty if the node started without one.
func checkConfigExists(path string) error {
	if path == "" {
		return nil
	}
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return core.Faultf(core.CodeConfig, "%s is gone", path).
			WithHint("put it back; hb config default prints one with all defaults")
	}
	return nil
}
