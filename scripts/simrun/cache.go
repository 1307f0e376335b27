package simrun

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// keepFor is how long the cache keeps an entry.
const keepFor = 7 * 24 * time.Hour

// OpenCache returns the user's directory for [Pool.Cache], or "" if there is none. It deletes old entries.
func OpenCache() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	dir = filepath.Join(dir, "hb-simrun")
	entries, _ := os.ReadDir(dir) // it may not exist yet
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > keepFor {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
	return dir
}

// Checksum returns the checksum of the contents of the files that match some patterns.
func Checksum(patterns ...string) (string, error) {
	sum := sha256.New()
	for _, pattern := range patterns {
		names, err := filepath.Glob(pattern)
		if err != nil {
			return "", err
		}
		for _, name := range names {
			data, err := os.ReadFile(name)
			if err != nil {
				return "", err
			}
			sum.Write(fmt.Appendln(nil, len(data)))
			sum.Write(data)
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

// cacheEntry returns the file for the output of a unit, or "" if the output must not be cached.
func cacheEntry(dir string, u Unit, env []string) string {
	if dir == "" || u.Inputs == "" || slices.Contains(env, "RAPID_SEED=0") { // seed 0 draws new cases on each run
		return ""
	}
	luck := slices.DeleteFunc(slices.Clone(env), func(v string) bool {
		return !strings.HasPrefix(v, "HB_SIM_") && !strings.HasPrefix(v, "RAPID_")
	})
	key := sha256.Sum256(fmt.Appendf(nil, "%s %q %q", u.Inputs, u.Args, luck))
	return filepath.Join(dir, fmt.Sprintf("%x", key))
}

// store writes an entry so that no reader sees a part of it.
func store(entry string, output []byte) error {
	if err := os.MkdirAll(filepath.Dir(entry), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(entry), "partial-")
	if err != nil {
		return err
	}
	_, err = f.Write(output)
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), entry)
}
