package apptest

import (
	"bytes"
	"fmt"
	"io"
	"log"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// withTips is the scripts' program "withtips PROGRAM ARGS...". It runs a program with a terminal
// as its standard error, and copies what appears there to its own.
func withTips() {
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		log.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(int(control.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		log.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(control.Fd()), unix.TIOCGPTN)
	if err != nil {
		log.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		log.Fatal(err)
	}
	cmd := exec.Command(os.Args[1], os.Args[2:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, terminal
	cmd.Env = append(os.Environ(), "TERM=dumb") // no progress bars
	if err := cmd.Start(); err != nil {
		log.Fatal(err)
	}
	_ = terminal.Close()
	shown, _ := io.ReadAll(control) // it ends with EIO
	_, _ = os.Stderr.Write(bytes.ReplaceAll(shown, []byte("\r\n"), []byte("\n")))
	_ = cmd.Wait() // the exit code is passed on
	os.Exit(cmd.ProcessState.ExitCode())
}
