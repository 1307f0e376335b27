package workdir

import (
	"errors"
	"io/fs"
	"os"

	"hb/core"
	"hb/core/bundle"
)

// manifestPath is the file that lists what was unpacked into the directory of an attempt.
func manifestPath(dataDir string, f core.Fence) string { return Path(dataDir, f) + ".sent" }

// WriteManifest stores what was unpacked into the directory of an attempt.
func WriteManifest(dataDir string, f core.Fence, m *bundle.Manifest) error {
	return os.WriteFile(manifestPath(dataDir, f), m.Bytes(), 0o600)
}

// ReadManifest returns what WriteManifest has stored, or nil if that is missing or damaged.
func ReadManifest(dataDir string, f core.Fence) *bundle.Manifest {
	b, err := os.ReadFile(manifestPath(dataDir, f))
	if err != nil {
		return nil
	}
	return bundle.ParseManifest(b)
}

// Remove deletes the directory of an attempt, and its manifest.
func Remove(dataDir string, f core.Fence) error {
	if err := os.Remove(manifestPath(dataDir, f)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return RemoveAll(Path(dataDir, f))
}
