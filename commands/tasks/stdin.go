package tasks

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"hb/commands/call"
	"hb/commands/render"
	"hb/commands/tasks/taskopt"
	"hb/core"
)

// This file keeps hb from running a command without the input that was meant for it.

const (
	// pipelinePatience is how long a pipe that was made for hb may take to end without data.
	pipelinePatience = 5 * time.Second
	// sessionPatience is how long hb waits for data from a remote session. It covers one round trip.
	sessionPatience = 500 * time.Millisecond
	// socketPatience is the same for a program on this machine.
	socketPatience = 20 * time.Millisecond
)

const (
	passHint = "to pass the data on, add --stdin"
	dropHint = "to run the command without it, add </dev/null"
)

// An unusedInput is hb's standard input, if that is a file, pipe or socket that no option reads.
type unusedInput struct {
	file   *os.File // nil if there is no such input
	origin inputOrigin
	warned bool
}

// checkInput returns an error if the command would miss input that was meant for it. It consumes none.
func checkInput(c *call.Call, o *taskopt.Options) (*unusedInput, error) {
	file, ok := c.App.Reader.(*os.File)
	if !ok || o.Stdin || o.DryRun {
		return &unusedInput{}, nil
	}
	if term.IsTerminal(int(file.Fd())) && o.Script == "" && o.Defined == "" && isInteractive(o.Command) {
		return nil, call.Usagef("nothing was run, because there is no terminal for %s", render.AsCommand(o.Command)).
			WithHint("name a command, like -- sh -c 'LINE'; for an interactive session, use ssh")
	}
	info, err := file.Stat()
	if err != nil || info.Mode()&(os.ModeDevice|os.ModeDir) != 0 || readsInput(o, info) {
		return &unusedInput{}, nil
	}
	in := &unusedInput{file: file, origin: originOf(file, info, o)}
	if in.isForTask() {
		return nil, call.Usagef("nothing was run, because the command would not get hb's standard input").WithHint("%s; %s", passHint, dropHint)
	}
	return in, nil
}

// isInteractive reports whether a command only opens a prompt, like bash or sudo -i.
func isInteractive(command []string) bool {
	others := []string{"python", "python3", "su", "sudo", "-", "-i", "-l", "-s", "--login"}
	for _, word := range command {
		name := filepath.Base(word)
		if !slices.Contains(shells, name) && !slices.Contains(others, name) {
			return false
		}
	}
	return len(command) > 0
}

// readsInput reports whether --each or --script names hb's standard input.
func readsInput(o *taskopt.Options, input os.FileInfo) bool {
	return slices.ContainsFunc([]string{o.Each, o.Script}, func(path string) bool {
		named, _ := os.Stat(path) // it may be /dev/stdin
		return path == "-" || os.SameFile(input, named)
	})
}

// isForTask reports whether the input has, or may yet get, data that only the task could read.
func (in *unusedInput) isForTask() bool {
	switch in.origin {
	case fromRedirection:
		return !in.awaitData(pipelinePatience) || in.holdsData()
	case fromSession:
		in.awaitData(sessionPatience)
		return in.holdsData()
	case fromSocket:
		in.awaitData(socketPatience)
		return in.holdsData()
	}
	return false
}

// awaitData reports whether the input has data, or has ended, within limit.
func (in *unusedInput) awaitData(limit time.Duration) bool {
	deadline := time.Now().Add(limit)
	for {
		left := max(time.Until(deadline), 0)
		ready, err := unix.Poll([]unix.PollFd{{Fd: int32(in.file.Fd()), Events: unix.POLLIN}}, int(left.Milliseconds()))
		if err != unix.EINTR {
			return ready > 0
		}
	}
}

// holdsData reports whether a read would return data now. It consumes none.
func (in *unusedInput) holdsData() bool {
	if in.file == nil {
		return false
	}
	if offset, err := in.file.Seek(0, io.SeekCurrent); err == nil {
		n, _ := in.file.ReadAt(make([]byte, 1), offset)
		return n > 0
	}
	waiting, err := unix.IoctlGetInt(int(in.file.Fd()), unix.TIOCINQ)
	return err == nil && waiting > 0
}

// warn warns once if input that hb shares with its caller holds data. hb cannot know whom that data is for.
func (in *unusedInput) warn(c *call.Call) {
	if in.origin != fromCaller || in.warned || !in.holdsData() {
		return
	}
	in.warned = true
	c.Console().Notef("hb: the task does not get the data on hb's standard input\nhint: %s\nhint: %s", passHint, dropHint)
}

// checkAfterwards deals with data that has arrived since checkInput. It returns err, or an error
// if a command that has succeeded has missed data from a session.
func (in *unusedInput) checkAfterwards(c *call.Call, err error) error {
	in.warn(c)
	staysOpen := in.origin == fromSession || in.origin == fromSocket
	if err != nil || !staysOpen || !in.holdsData() {
		return err
	}
	data := make([]byte, 4096)
	n, _ := in.file.Read(data)
	if len(bytes.TrimSpace(data[:n])) == 0 { // a person has pressed Enter while waiting
		return nil
	}
	return core.Faultf(core.CodeBadInput, "the command did not get the data that has arrived on hb's standard input meanwhile").
		WithHint("%s; %s", passHint, dropHint)
}
