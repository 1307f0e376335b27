package client

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/text/textfile"
)

const (
	// maxScriptText is the size up to which a script's encoding and line ends are converted.
	// A longer one is sent as it is.
	maxScriptText = 16 << 20
	// scriptName is the name under which a script travels as a file.
	scriptName = ".hb-script"
)

// readScript makes Spec run the file Script.
func (j *Job) readScript() error {
	text, whole, err := scriptText(j.Script)
	if err != nil {
		return err
	}
	s, name := &j.Spec, filepath.Base(j.Script)
	s.Name = cmp.Or(s.Name, strings.ToValidUTF8(name, "\uFFFD"))
	bare := lacksTools(s.Env)
	// Every user of a machine can see a command line. No machine that knows hb exec runs the launcher,
	// and a file would not reach one whose disk is full.
	private := s.User != "" && !s.Exec
	bare = bare && !s.Exec
	if whole && !bare && !private && len(text) <= maxInlineScript && (j.Lines == nil || !j.Columns.Marked(string(text))) {
		s.Argv = []string{"/bin/sh", "-c", inlineLauncher, name, string(text)}
	} else {
		dir := "."
		if !j.OwnDirectory && len(j.Send) == 0 && j.LineFiles == nil {
			dir = cmp.Or(s.Cwd, "/") // where a short script would run
			if s.Exec {
				dir = cmp.Or(s.Cwd, "~")
			}
		}
		s.Cwd, s.Argv = "", []string{"/bin/sh", "-c", fileLauncher, name, scriptName, dir}
		if bare {
			s.Argv[2] = strings.Replace(fileLauncher, "rm ", "command -p rm ", 1)
		}
		if whole {
			j.script = text
		} else {
			j.Send = append(slices.Clone(j.Send), File{Path: j.Script, Name: scriptName})
		}
	}
	s.Argv = slices.Concat(s.Argv, interpreter(string(text)), []string{api.ScriptPath}, j.Argv)
	return nil
}

// lacksTools reports whether env sets a PATH in which the launchers would not find mktemp and rm.
// Other tasks keep their launcher, because Spec.Key compares it across versions.
func lacksTools(env []string) (lacks bool) {
	for _, variable := range env {
		if path, ok := strings.CutPrefix(variable, "PATH="); ok {
			lacks = !slices.ContainsFunc(filepath.SplitList(path), func(dir string) bool {
				return filepath.Clean(dir) == "/bin" || filepath.Clean(dir) == "/usr/bin"
			})
		}
	}
	return lacks
}

// writeScript writes text to a temporary file. The file has a fixed time, so that the same
// script makes the same task for Spec.Key.
func writeScript(text []byte) (path string, err error) {
	f, err := os.CreateTemp("", "hb-script-")
	if err != nil {
		return "", err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close(), os.Chtimes(f.Name(), time.Time{}, time.Unix(0, 0))); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

// inlineLauncher is shell code that writes a script, its first argument, to a file that is
// deleted at once, and runs the remaining arguments with that file as descriptor 3. $0 is the
// script's name, for the shell's messages.
const inlineLauncher = api.ScriptPrefix + ` && exec 3<"$f" && rm -f "$f" || exit 125; shift
command -v "$1" >/dev/null || { echo "$0: its interpreter $1 is not there" >&2; exit 127; }
exec "$@"`

// fileLauncher does the same for a script that was sent as a file, and changes to the
// directory in its second argument.
const fileLauncher = `exec 3<"$1" && rm -f "$1" && cd "$2" || exit 125; shift 2
command -v "$1" >/dev/null || { echo "$0: its interpreter $1 is not there" >&2; exit 127; }
exec "$@"`

// scriptText reads a script, and converts its encoding and line ends. If the file is longer
// than maxScriptText, it returns only its start, and whole is false.
func scriptText(file string) (text []byte, whole bool, err error) {
	saved, err := textfile.Read(file, maxScriptText)
	if errors.As(err, new(*textfile.TooBig)) {
		text, err = readHead(file)
		return text, false, err
	}
	if err != nil {
		return nil, false, unreadable(file, err)
	}
	text, err = textfile.Unmark(saved)
	if err == nil {
		err = textfile.CheckLineEnds(text)
	}
	if err != nil {
		return nil, false, core.Faultf(core.CodeBadInput, "the script %s: %v", file, err)
	}
	// A script cannot run with a CR at the end of its #! line, so that one is never meant. In a script
	// from Unix, a CR may be data, as in a here-document.
	if bytes.HasSuffix(firstLine(text), []byte("\r")) {
		text = regexp.MustCompile(`(?m)\r+$`).ReplaceAll(text, nil)
	}
	return text, true, nil
}

func unreadable(file string, err error) *core.Fault {
	return core.Faultf(core.CodeIO, "cannot read the script %s: %v", file, errnoOf(err))
}

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, []byte("\n"))
	return line
}

// interpreter reads a #! line as the kernel does: a path and at most one
// argument.
func interpreter(script string) []string {
	line, _, _ := strings.Cut(script, "\n")
	line, is := strings.CutPrefix(line, "#!")
	line = strings.TrimSpace(line)
	if !is || line == "" {
		return []string{"/bin/sh"}
	}
	if i := strings.IndexAny(line, " \t"); i >= 0 {
		return []string{line[:i], strings.TrimSpace(line[i:])}
	}
	return []string{line}
}

// readHead returns the first bytes of a script.
func readHead(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, unreadable(file, err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, 4096))
	if err != nil {
		return nil, unreadable(file, err)
	}
	return b, nil
}
