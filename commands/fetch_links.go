package commands

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hb/core"
)

// checkLinksBehindLink refuses to merge the directory from into to if to is a symbolic link and
// a link in from leads out of from. Such a link was checked for another place than it would get:
// with two fetches a task could make it lead anywhere, and with a third write through it.
func checkLinksBehindLink(from, to string) error {
	if info, err := os.Lstat(to); err != nil || info.Mode().Type() != fs.ModeSymlink {
		return err
	}
	return fs.WalkDir(os.DirFS(from), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.Type() != fs.ModeSymlink {
			return err
		}
		target, err := os.Readlink(filepath.Join(from, name))
		if err == nil && strings.HasPrefix(filepath.Join(filepath.Dir(name), target)+"/", "../") {
			return core.Faultf(core.CodeBadInput, "%s is a link, so the link %s in it would lead elsewhere than it did for the task", to, name).
				WithHint("fetch into an empty directory: --to DIR")
		}
		return err
	})
}
