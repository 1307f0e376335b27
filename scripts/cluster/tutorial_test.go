package cluster

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hb/commands/apptest"
)

// A lesson is a command of the tutorial, and the output that the page shows for it.
type lesson struct {
	command, output string
}

func lessonsOf(page string) []lesson {
	var all []lesson
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)```").FindAllStringSubmatch(page, -1) {
		for line := range strings.Lines(block[1]) {
			if command, ok := strings.CutPrefix(line, "$ "); ok {
				all = append(all, lesson{command: strings.TrimSpace(command)})
			} else {
				all[len(all)-1].output += line
			}
		}
	}
	return all
}

// steadyPart returns the sorted lines of an output, with a dash for each word that has a digit.
// It leaves out the messages of hb and bash, most of which come only if something takes a while.
func steadyPart(output string) []string {
	figure := regexp.MustCompile(`\S*\d\S*`)
	message := regexp.MustCompile(`^(hb|hint|bash): `)
	var lines []string
	inMessage := false
	for line := range strings.Lines(output) {
		inMessage = message.MatchString(line) || inMessage && strings.HasPrefix(line, "    ")
		if !inMessage {
			lines = append(lines, strings.Join(strings.Fields(figure.ReplaceAllString(line, "-")), " "))
		}
	}
	slices.Sort(lines)
	return lines
}

// startTutorialShell starts bash on a terminal, as an ordinary user with hb in the PATH. The shell
// runs each line of input, and then prints "succeeded." or "failed.", and "Next?".
func startTutorialShell(t *testing.T) (input io.Writer, terminal *apptest.Terminal) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	home, err := os.MkdirTemp("", "hb-")
	check(err)
	t.Cleanup(func() { _ = os.RemoveAll(home) })
	check(os.Chmod(home, 0o777))
	program, err := os.ReadFile(binary(t))
	check(err)
	check(os.WriteFile(filepath.Join(home, "hb"), program, 0o755))
	lines, writer, err := os.Pipe()
	check(err)
	defer lines.Close()

	argv := []string{"bash", "-c", `while read -ru 3 line; do eval "$line" && echo 'succeeded. Next?' || echo 'failed. Next?'; done`}
	if os.Geteuid() == 0 {
		argv = append([]string{"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"}, argv...)
	}
	shell := exec.Command(argv[0], argv[1:]...)
	shell.Dir = home
	shell.Env = []string{"HOME=" + home, "TMPDIR=" + home, "PATH=" + home + ":/usr/bin:/bin", "TERM=dumb"}
	shell.ExtraFiles = []*os.File{lines}
	terminal = apptest.OnTerminal(t, 80, 24, shell)
	t.Cleanup(func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
		_ = writer.Close()
	})
	return writer, terminal
}

func TestEveryCommandOfTheTutorialPrintsWhatThePageShows(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../man/hb-tutorial.7.md")
	if err != nil {
		t.Fatal(err)
	}
	followLessons(t, string(page), 7201, 20)
}

func TestTheFirstCommandsOfTheREADMEPrintWhatItShows(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## The five basic commands\n")
	section, _, _ = strings.Cut(section, "\n## ")
	followLessons(t, section, 7202, 5)
}

// followLessons types the commands of a page, of which there must be at least minimum. The first
// node listens on port.
func followLessons(t *testing.T, page string, port, minimum int) {
	t.Helper()
	// Another test run on this machine must not use the same address. Its length decides which columns fit.
	address := fmt.Sprintf("127.7.%d.%d:%d", os.Getpid()/9%10, os.Getpid()%9+1, port)
	lessons := lessonsOf(strings.ReplaceAll(page, "127.0.0.1:7201", address))
	if len(lessons) < minimum {
		t.Fatalf("found only %d commands", len(lessons))
	}
	input, terminal := startTutorialShell(t)
	again := time.NewTicker(200 * time.Millisecond)
	defer again.Stop()
	for _, l := range lessons {
		printed, ok := l.try(t, input, terminal)
		// hb members shows one node's view, which may trail what the majority has agreed on.
		for end := time.Now().Add(time.Minute); !ok && l.command == "hb members" && time.Now().Before(end); {
			<-again.C
			printed, ok = l.try(t, input, terminal)
		}
		if !ok {
			t.Fatalf("$ %s\n%s\nThe page shows:\n%s", l.command, printed, l.output)
		}
	}
}

// try types the command, and reports whether it succeeded with the output that the page shows.
func (l lesson) try(t *testing.T, input io.Writer, terminal *apptest.Terminal) (printed string, ok bool) {
	t.Helper()
	if _, err := fmt.Fprintln(input, l.command); err != nil {
		t.Fatal(err)
	}
	awaited := []string{". Next?\r\n"}
	if l.command == "hb web &" { // it prints after the shell has gone on
		awaited = append(awaited, "http://")
	}
	printed = terminal.Until(awaited...)
	before, after, ok := strings.Cut(printed, "succeeded. Next?\r\n")
	return printed, ok && slices.Equal(steadyPart(before+after), steadyPart(l.output))
}
