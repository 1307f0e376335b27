package follow

import (
	"cmp"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hb/core/api"
	"hb/core/client"
	"hb/core/text/shellwords"
)

// fileHint returns the hint for a command that was not found although it is a local file or was
// sent. Otherwise it returns "". job is nil if the task was submitted earlier.
func fileHint(t *api.Task, job *client.Job) string {
	if len(t.Argv) == 0 || t.Files != nil && job == nil { // it is not known what was sent
		return ""
	}
	command := t.Argv[0]
	if sent := sentPath(job, command); sent == command {
		return ""
	} else if sent != "" {
		return "a file that was sent is not on the PATH; name it as " + shellwords.Quote(sent)
	}
	if t.Cwd == nil {
		return LocalFileHint(t.Argv)
	}
	if t.Here && !strings.Contains(command, "/") && isRegular(filepath.Join(*t.Cwd, command)) {
		return "the task's directory is not on the PATH; name the file as " + shellwords.Quote("./"+command)
	}
	hint := LocalFileHint(t.Argv)
	if hint == "" || firstBytes(command) != elfMagic {
		return hint
	}
	return "without --here and --cwd, " + hint // both rule out --send
}

// sentPath returns the path, from the task's directory, of the sent file that a user probably
// means by command. It returns "" if job sends no such file.
func sentPath(job *client.Job, command string) string {
	if job == nil {
		return ""
	}
	base := filepath.Base(command)
	for _, file := range job.Send {
		name := cmp.Or(file.Name, filepath.Base(file.Path))
		switch {
		case isRegular(file.Path) && (base == filepath.Base(file.Path) || base == filepath.Base(name)):
			return "./" + filepath.Clean(name)
		case filepath.IsLocal(command) && isRegular(filepath.Join(file.Path, command)):
			return "./" + filepath.Join(name, command)
		}
	}
	return ""
}

// withUnsentProgram adds --send to a hint that suggests a shell or env, if the program to be
// started is a local file and the task has no files.
func withUnsentProgram(hint string, t *api.Task) string {
	if hint == "" || t.Files != nil || t.Cwd != nil {
		return hint
	}
	words := strings.Fields(strings.Join(t.Argv, " "))
	i := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "=") })
	if i < 0 || !strings.Contains(words[i], "/") || !filepath.IsLocal(words[i]) || !isRegular(words[i]) {
		return hint
	}
	reason, command, _ := strings.Cut(hint, ": ")
	return reason + ": --send " + shellwords.Quote(words[i]) + " -- " + command
}

// LocalFileHint returns a hint on how to send argv[0] with the task, or "" if argv[0] is not a
// local file. Users of sbatch(1) expect such a file to be sent automatically.
func LocalFileHint(argv []string) string {
	if len(argv) == 0 || slices.Contains(argv, api.ScriptPath) { // the shell of --script is not the user's
		return ""
	}
	info, err := os.Stat(argv[0])
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	file := shellwords.Quote(argv[0])
	hint := "to run this machine's " + file + " there: "
	magic := firstBytes(argv[0])
	if magic == elfMagic {
		if info.Mode()&0o111 == 0 {
			hint += "chmod +x " + file + ", and then "
		}
		return hint + "--send " + file + " -- ./" + shellwords.Join(append([]string{SentName(argv[0])}, argv[1:]...)...)
	}
	if !strings.HasPrefix(magic, "#!") && !slices.Contains([]string{"", ".sh"}, filepath.Ext(argv[0])) {
		hint += "name its interpreter in a #! line, and then "
	}
	hint += "--script " + file
	if len(argv) > 1 {
		hint += " -- " + shellwords.Join(argv[1:]...)
	}
	return hint
}

// SentName returns the name that a sent file has in the task's directory: its relative path if
// it is below the current directory, and otherwise its last element.
func SentName(file string) string {
	if last := BaseName(file); last == "." || !filepath.IsLocal(file) {
		return last
	}
	return filepath.Clean(file)
}

// BaseName is like filepath.Base, but returns "." instead of "..". The name "." stands for the
// contents of a directory.
func BaseName(file string) string {
	if last := filepath.Base(file); last != ".." {
		return last
	}
	return "."
}

// isRegular reports whether path is a regular file.
func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// elfMagic is the magic number at the start of an ELF file.
const elfMagic = "\x7fELF"

// firstBytes returns up to len(elfMagic) bytes from the start of a file, or "" if it cannot be read.
func firstBytes(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	magic, err := io.ReadAll(io.LimitReader(f, int64(len(elfMagic))))
	if err != nil {
		return ""
	}
	return string(magic)
}
