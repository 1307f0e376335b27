package schedule

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"

	"hb/commands/console"
	"hb/commands/render"
	"hb/core"
	"hb/core/api"
	"hb/core/consensus/ledger"
	"hb/core/linux"
	"hb/core/text/shellwords"
	"hb/core/text/textfile"
)

// Edit lets the user change one schedule in an editor. If that fails, the edited text stays in a file.
func (c *Command) Edit(name string) error {
	old, err := ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.Schedule(ctx, name) })
	if err != nil {
		return err
	}
	if err := c.checkEditable(old); err != nil {
		return err
	}
	editor, err := chooseEditor()
	if err != nil {
		return err
	}
	before := editableText(old)
	path, err := writeTemp(old.Name+".toml", before)
	if err != nil {
		return err
	}
	err = c.runEditor(editor, path)
	after, readErr := textfile.Read(path, maxScheduleFile)
	switch {
	case readErr != nil:
		_ = os.Remove(filepath.Dir(path)) // only if it is empty
		return core.Faultf(core.CodeIO, "cannot read %s: %v", path, linux.Errno(readErr))
	case string(after) == before && err != nil:
		_ = removeTemp(path) // it has none of the user's work
		return err
	case string(after) == before:
		err = c.printUnchanged(name)
	case err == nil:
		err = c.applyEdit(old, path, after)
	}
	if err != nil {
		return c.reportFailedEdit(old, path, err)
	}
	if addsComment(before, string(after)) {
		c.Warn("your comments were dropped, because the cluster stores none", "to keep comments, keep the schedule in a file for hb schedule apply")
	}
	return removeTemp(path)
}

// checkEditable returns an error if the node would refuse every edit of a schedule by this user.
func (c *Command) checkEditable(sc *api.Schedule) error {
	// The present task may be forbidden, which the edit could correct. So the dry run names a task that
	// does not exist. The node finds that out only after it has checked the user's rights.
	trial := api.NewSchedule{Name: sc.Name, Cron: "@daily", Spec: api.Spec{Name: api.MintTask().String()}, Edits: versionOf(sc)}
	_, err := ask(c, func(ctx context.Context) (*api.ScheduleChange, error) { return c.Client.CheckSchedule(ctx, trial) })
	fault, isFault := errors.AsType[*core.Fault](err)
	denied := isFault && fault.Code == core.CodeDenied
	if denied {
		return err
	}
	return nil
}

// chooseEditor returns the user's editor, as the start of a line for the shell.
func chooseEditor() (string, error) {
	if editor := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR")); editor != "" {
		return editor, nil
	}
	for _, editor := range []string{"editor", "vi", "nano"} {
		if _, err := exec.LookPath(editor); err == nil && console.HasTerminal() {
			return editor, nil
		}
	}
	return "", usage("neither VISUAL nor EDITOR names an editor").WithHint("export EDITOR=nano")
}

// writeTemp writes text to a file in a new private directory, and returns its path. The directory also
// protects what an editor puts beside the file, or in its place.
func writeTemp(name, text string) (string, error) {
	dir, err := os.MkdirTemp("", "hb-edit-")
	if err == nil {
		path := filepath.Join(dir, name)
		if err = os.WriteFile(path, []byte(text), 0o600); err == nil {
			return path, nil
		}
		_ = removeTemp(path) // the first error says more
	}
	return "", core.Faultf(core.CodeIO, "cannot write a temporary file: %v", err).WithHint("set TMPDIR to another directory")
}

// removeTemp removes a file of writeTemp with its directory.
func removeTemp(path string) error { return os.RemoveAll(filepath.Dir(path)) }

func (c *Command) runEditor(editor, path string) error {
	// These keys are meant for the editor, so neither hb nor the shell may die of them.
	keys := make(chan os.Signal, 1)
	console.Notify(keys, syscall.SIGINT, syscall.SIGQUIT)
	defer signal.Stop(keys)
	cmd := exec.Command("/bin/sh", "-c", "trap : INT QUIT; "+editor+` "$1"`, "sh", path)
	cmd.Stdin = os.Stdin
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if c.IsJSON() {
		cmd.Stdout = os.Stderr
	}
	if err := cmd.Run(); err != nil {
		return core.Faultf(core.CodeNo, "the editor %s has failed: %v", editor, err)
	}
	return nil
}

// applyEdit replaces a schedule by the edited text, and prints what has changed.
func (c *Command) applyEdit(old *api.Schedule, path string, text []byte) error {
	want, err := c.readEdit(old, path, text)
	if err != nil {
		return err
	}
	before := c.peek(old.Name) // runs may have failed while the editor was open
	sc, err := ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.AddSchedule(ctx, *want) })
	if fault, ok := errors.AsType[*core.Fault](err); ok && fault.Code == core.CodeUsage {
		fault.Code = core.CodeBadInput // the mistake is in the text, as for Apply
	}
	if err != nil {
		return err
	}
	change := api.ScheduleChange{Schema: "hb.schedule-change/1", Change: ledger.ScheduleReplaced, Schedule: *sc}
	if sameVersion(sc, old) {
		if render.Text(sc.Group) == render.Text(old.Group) {
			return c.printUnchanged(sc.Name)
		}
		change.Change = ledger.ScheduleJoined
	}
	err = c.printChanges([]api.ScheduleChange{change}, nil)
	if !c.IsJSON() && c.Form != "plain" {
		c.printDifference(comparableSettings(withoutSharedVariables(old, sc)), comparableSettings(withoutSharedVariables(sc, old)))
		c.printVariableOrder(old, sc)
	}
	c.warnOfIdleVariables(old, sc)
	if !slices.Equal(old.Spec.Where, sc.Spec.Where) {
		c.WarnOfConditions(want.Spec.Where)
	}
	if render.Text(old.Event) != render.Text(sc.Event) {
		c.tellOpenProblems(sc)
	}
	c.warnOfShortened(want)
	c.tellSuperseded(before)
	c.tellNext(sc)
	c.tellUnknown(want)
	return err
}

func sameVersion(a, b *api.Schedule) bool { return a.Set != nil && b.Set != nil && a.Set.Equal(*b.Set) }

func (c *Command) printUnchanged(name string) error {
	c.Notef("hb: schedule %s is unchanged", name)
	return c.printChanges(nil, nil)
}

// reportFailedEdit prints why an edit has failed, and how to go on. It returns the exit code.
func (c *Command) reportFailedEdit(old *api.Schedule, path string, why error) error {
	code := console.Report(c.Stderr, why, c.Quiet)
	again := "hb schedule edit " + old.Name
	now, err := ask(c, func(ctx context.Context) (*api.Schedule, error) { return c.Client.Schedule(ctx, old.Name) })
	current := err == nil && sameVersion(now, old)
	if current && !errors.Is(why, errOutdatedText) {
		c.Warn("your text is kept in "+path, "correct that file, then type: "+sudoPrefix()+"VISUAL="+shellwords.Quote(shellwords.Join("cp", path))+" "+again)
	} else { // the file would undo another's change
		c.Warn("your text is kept in "+path, "to start from the schedule as it is now: "+sudoPrefix()+again)
	}
	return console.Exit(code)
}

// sudoPrefix returns the words that repeat a command as the same user if hb runs under sudo, and otherwise "".
func sudoPrefix() string {
	switch {
	case os.Getenv("SUDO_USER") == "":
		return ""
	case os.Getuid() == 0:
		return "sudo "
	}
	return fmt.Sprintf("sudo -u '#%d' ", os.Getuid())
}
