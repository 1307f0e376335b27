package runnerd

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/sys/unix"

	"hb/core"
	"hb/core/linux"
	"hb/core/tasks/runnerlink"
	"hb/core/tasks/supervise"
)

// Main runs a runner process, and returns its exit code.
func Main(args []string) int {
	if len(args) > 0 && args[0] == helperWord {
		return helperMain(args[1:])
	}
	if len(args) > 0 && args[0] == lookupWord {
		return lookupMain()
	}
	if len(args) > 0 && args[0] == runnerlink.PlaceWord {
		return placeMain(args[1:])
	}
	var o options
	flags := flag.NewFlagSet(runnerlink.Word, flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&o.DataDir, "data", "", "")
	flags.StringVar(&o.Build, "build", "", "")
	flags.StringVar(&o.Settings, "settings", "", "")
	flags.DurationVar(&o.Linger, "linger", supervise.Forever, "")
	flags.BoolVar(&o.Untuned, "untuned", false, "")
	flags.BoolVar(&o.TakeOver, "take-over", false, "")
	if err := flags.Parse(args); err != nil || o.DataDir == "" || flags.NArg() > 0 {
		fmt.Fprintln(os.Stderr, "hb: runner: a node starts this by itself")
		return int(core.CodeUsage)
	}
	unix.CloseOnExec(runnerlink.ReadyFD)
	say := os.NewFile(runnerlink.ReadyFD, "ready")
	o.Ready = func() {
		_, _ = io.WriteString(say, runnerlink.Ready) // a daemon that is gone needs no answer
		say.Close()
	}
	o.Stop = terminated()
	debug.SetGCPercent(400) // there is hardly anything to keep
	if !o.Untuned {
		linux.RelaxSysmon()
	}
	if err := serve(o); err != nil {
		fmt.Fprintln(say, err)
		var f *core.Fault
		if errors.As(err, &f) {
			return int(f.Code)
		}
		return int(core.CodeInternal)
	}
	return 0
}

// terminated is closed by SIGTERM. What a terminal sends is not for this process,
// but must not be ignored by name: the tasks would inherit that.
func terminated() <-chan struct{} {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGPIPE)
	signals, stop := make(chan os.Signal, 1), make(chan struct{})
	signal.Notify(signals, syscall.SIGTERM)
	go func() {
		<-signals
		close(stop)
	}()
	return stop
}
