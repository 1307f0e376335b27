package holdd

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"hb/commands/console"
	"hb/core"
	"hb/core/linux/proc"
	"hb/core/locks/hold"
)

// outputKept is how many bytes are kept of the end of a check's output.
const outputKept = 1024

// processes is the state of the holder's child processes.
type processes struct {
	running    [hold.Roles]*proc.Watchdog
	deadline   core.Instant // of the command
	last       proc.Timer   // kills this process if it is stopped
	warned     bool         // that there is no such timer
	jobControl chan os.Signal
}

func (h *holder) start(f hold.Start) {
	p := h.Programs[f.Role]
	c := proc.Command{Service: h.Unit.reloads(), Env: environ(h.Env), Stdio: [3]int{0, 1, 2}, OwnGroup: !console.HasTerminal()}
	switch f.Role {
	case hold.Check, hold.Ready:
		if err := h.startCheck(f.Role, c); err != nil {
			h.answer(hold.Exited{Role: f.Role, Failure: err.Error()})
		}
		return
	case hold.Command:
		c.Env, c.Deadline, c.KeepOpen = environ(append(h.Env, "HB_FENCE="+f.Fence.String())), h.processes.deadline, h.conn
		c.DaemonsUntil = f.DaemonsUntil
		h.Notify(h.processes.jobControl, syscall.SIGTSTP, syscall.SIGTTIN, syscall.SIGTTOU, syscall.SIGCONT)
	}
	w, err := p.start(c)
	if f.Role == hold.Command {
		h.result.StartError = err
	}
	if err != nil {
		if f.Role == hold.Standby {
			h.warn(err)
		}
		h.answer(hold.Exited{Role: f.Role, Failure: err.Error()})
		return
	}
	h.processes.running[f.Role] = w
	go func() {
		r := w.Wait(func(news proc.Report) { h.post(func() { h.reported(f.Role, news) }) })
		h.post(func() { h.exited(f.Role, r) })
	}()
}

// start runs the program under a watchdog. Its error is a *core.Fault.
func (p Program) start(c proc.Command) (w *proc.Watchdog, err error) {
	err = p.Exec(p.Args, func(path string, argv []string) (err error) {
		c.Path, c.Args = path, argv
		w, err = proc.Start(c)
		return err
	})
	if err != nil {
		return nil, p.Fault(err)
	}
	return w, nil
}

// environ returns this process's environment with variables set.
func environ(set []string) (env []string) {
	replaced := map[string]bool{}
	for _, v := range set {
		name, _, _ := strings.Cut(v, "=")
		replaced[name] = true
	}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); !replaced[name] {
			env = append(env, v)
		}
	}
	return append(env, set...)
}

// startCheck starts a check, and keeps the end of its output.
func (h *holder) startCheck(role hold.Role, c proc.Command) error {
	null, err := os.Open(os.DevNull)
	if err != nil {
		return err
	}
	r, pipe, err := os.Pipe()
	if err != nil {
		return errors.Join(err, null.Close())
	}
	c.OwnGroup, c.Stdio = true, [3]int{int(null.Fd()), int(pipe.Fd()), int(pipe.Fd())}
	w, err := h.Programs[role].start(c)
	h.warn(errors.Join(null.Close(), pipe.Close()))
	if err != nil {
		return errors.Join(err, r.Close())
	}
	h.processes.running[role] = w
	output := make(chan string)
	go func() { output <- tail(r) }()
	go func() {
		result := w.Wait(func(news proc.Report) { h.post(func() { h.reported(role, news) }) })
		err := r.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // a daemon may keep the pipe open
		ev := hold.Exited{Role: role, Failure: failure(result.Status), Output: <-output}
		err = errors.Join(err, r.Close())
		h.post(func() {
			h.warn(err)
			h.processes.running[role] = nil
			h.step(ev)
		})
	}()
	return nil
}

// tail reads a pipe as far as it can, and returns the end as one line.
func tail(r *os.File) string {
	var kept []byte
	for buf := make([]byte, 32<<10); ; {
		n, err := r.Read(buf)
		kept = append(kept, buf[:n]...)
		kept = kept[max(0, len(kept)-outputKept):]
		if err != nil {
			return strings.Join(strings.Fields(string(kept)), " ")
		}
	}
}

func failure(s syscall.WaitStatus) string {
	switch {
	case s.Signaled():
		return "signal: " + s.Signal().String()
	case s.ExitStatus() != 0:
		return fmt.Sprintf("exit status %d", s.ExitStatus())
	}
	return ""
}

func (h *holder) reported(role hold.Role, r proc.Report) {
	switch {
	case r.Stuck != 0:
		h.warn(fmt.Errorf("process %d of %s cannot be killed; hb waits for it to end", r.Stuck, h.Programs[role].Args[0]))
	case r.Daemonized:
		h.Note(hold.Note{Text: h.Programs[role].Args[0] + " has left a daemon, which is the service now; hb keeps the lock while it runs"})
	case r.Stopped && role == hold.Command:
		h.step(hold.Suspended{})
	}
}

func (h *holder) exited(role hold.Role, r proc.Result) {
	h.processes.running[role] = nil
	name := h.Programs[role].Args[0]
	if role == hold.Command {
		h.result.Status = r.Status
		signal.Stop(h.processes.jobControl)
		if !h.Options.Service {
			signal.Ignore(syscall.SIGTTOU) // a note from the background must not delay the release
		}
		switch r.Cleared {
		case 0:
		case 1:
			h.Note(hold.Note{Text: name + " has ended; a process that it had left running under the lock ended with it"})
		default:
			h.Note(hold.Note{Text: fmt.Sprintf("%s has ended; %d processes that it had left running under the lock ended with it", name, r.Cleared)})
		}
		h.noteLeft(name, r.Left)
	}
	if r.Unguarded {
		h.warn(fmt.Errorf("the watchdog of %s was killed, and %[1]s with it", name))
	}
	h.step(hold.Exited{Role: role, Failure: failure(r.Status)})
}

// noteLeft tells the user that n processes have outlived the command and run without the lock.
func (h *holder) noteLeft(name string, n int) {
	if n == 0 {
		return
	}
	what := "a process"
	if n > 1 {
		what = fmt.Sprintf("%d processes", n)
	}
	h.Note(hold.Note{Text: fmt.Sprintf("%s has ended, and has left %s running without the lock; with --service, a daemon keeps the lock", name, what)})
}

func (h *holder) setDeadline(f hold.Deadline) {
	p := &h.processes
	p.deadline = f.Kill
	if w := p.running[hold.Command]; w != nil {
		w.SetDeadline(f.Kill)
	}
	if err := p.last.Set(f.Last); err != nil && !p.warned {
		p.warned = true
		h.warn(fmt.Errorf("should hb be stopped, it will keep the lock until it continues: %w", err))
	}
}

// suspend stops this process, unless the command has been continued already.
func (h *holder) suspend() {
	w := h.processes.running[hold.Command]
	if w == nil || !w.Suspend() {
		h.answer(hold.Resumed{})
		return
	}
	w.StopOwner()
}

// signaled passes a signal on to the command. Without one, it ends the holder.
func (h *holder) signaled(sig syscall.Signal) {
	byKey := sig == syscall.SIGINT || sig == syscall.SIGQUIT
	w := h.processes.running[hold.Command]
	switch {
	case h.Unit.reloads() && proc.IsReload(sig):
		h.reload(sig)
		return
	case sig == syscall.SIGWINCH && (w == nil || console.InForeground()):
		return
	case w == nil:
	case byKey && console.InForeground(): // the terminal has signalled the command, too
		w.Interrupted()
	default:
		w.Signal(sig)
	}
	if w == nil || byKey || sig == syscall.SIGTERM {
		h.result.Signal = sig
		h.step(hold.Stop{})
	}
}
