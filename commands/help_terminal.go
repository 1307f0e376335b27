package commands

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"hb/commands/cmdline"
	"hb/commands/console"
)

// terminalOf returns w as a file if it is a terminal, and otherwise nil.
func terminalOf(w io.Writer) *os.File {
	if f, is := w.(*os.File); is && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// overview names all commands on one screen.
func overview(app *cli.App) string {
	var b strings.Builder
	fmt.Fprintf(&b, "hb %s - %s\n\nUsage: hb [FLAGS] COMMAND [ARGUMENTS]\n\n", app.Version, app.Usage)
	cmdline.EachCategory(app.Commands, func(title string, commands []*cli.Command) {
		fmt.Fprintf(&b, "  %-23s", title+":")
		for _, c := range commands {
			if !c.Hidden {
				b.WriteString(" " + c.Name)
			}
		}
		b.WriteString("\n")
	})
	b.WriteString(`
  hb demo                 tries a cluster of three nodes on this machine
  hb help                 describes all commands, and lists flags and guides
  hb help COMMAND         explains a command, with examples
`)
	return b.String()
}

// showInPager shows text in the user's pager if w is a terminal, and reports whether it did.
func showInPager(w io.Writer, text string) bool {
	tty := terminalOf(w)
	pager, chosen := os.LookupEnv("PAGER")
	if !chosen {
		pager = "less"
	}
	words := strings.Fields(pager)
	if tty == nil || len(words) == 0 || os.Getenv("TERM") == "dumb" {
		return false
	}
	if _, err := exec.LookPath(words[0]); err != nil {
		return false
	}
	// ^C is meant for the pager, which would otherwise be left on the terminal beside the prompt.
	keys := make(chan os.Signal, 1)
	console.Notify(keys, syscall.SIGINT)
	defer signal.Stop(keys)
	cmd := exec.Command("/bin/sh", "-c", "trap : INT; "+pager)
	cmd.Env = append(os.Environ(), "LESS="+cmp.Or(os.Getenv("LESS"), "FX")) // a short text needs no key
	cmd.Stdin = strings.NewReader(text)
	cmd.Stdout = tty
	cmd.Stderr = os.Stderr
	return cmd.Run() == nil || len(keys) > 0
}
