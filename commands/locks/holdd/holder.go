package holdd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"hb/core"
	"hb/core/api"
	"hb/core/client"
	"hb/core/linux/proc"
	"hb/core/linux/proc/program"
	"hb/core/locks/hold"
	"hb/core/locks/lease"
	"hb/netutil/address"
)

// A Program is what runs in one role.
type Program struct {
	program.Program
	Args []string
}

// Config describes the work under a lock.
type Config struct {
	Client  *client.Client
	Request api.NewLock // without a session
	Options hold.Options

	Programs  [hold.Roles]Program
	Env       []string // added to the environment of the programs
	Addresses []*address.Shared
	Unit      *Unit // nil outside a service

	// Notify is signal.Notify for the signals that the user has not ignored.
	Notify func(chan<- os.Signal, ...syscall.Signal)
	// Note prints a line for the user.
	Note func(hold.Note)
	// Impatient is called after a long wait, with the members that hold the lock, or with the reason why this node
	// cannot get the lock.
	Impatient func(holders []string, obstacle string)
}

// exitReportLimit is how long the report of a failed start may delay the next holder.
const exitReportLimit = time.Second

// A Result is how a holder has ended.
type Result struct {
	hold.Exit
	// Status is that of the command, and StartError why it did not start.
	Status     syscall.WaitStatus
	StartError error
	// Signal is the last signal that asked the holder to end, if any.
	Signal syscall.Signal
}

// holder is the driver. Only the goroutine of Run uses its fields.
type holder struct {
	Config
	ctx     context.Context
	machine *hold.Machine
	inbox   chan func() // to be called by that goroutine
	pending []hold.Event
	result  Result
	done    bool

	lease     lease.Driver
	brief     *client.Client // does not wait for a node that is away
	conn      syscall.Conn   // the session's stream, if it is local
	processes processes
}

// Run holds a lock and does the work under it, until that is over.
func Run(ctx context.Context, c Config) Result {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	h := &holder{Config: c, ctx: ctx, machine: hold.New(c.Options), inbox: make(chan func(), 16)}
	h.processes = processes{last: proc.Timer{Signal: syscall.SIGKILL}, jobControl: make(chan os.Signal, 16)}
	h.brief = c.Client.WithoutReconnect()
	h.lease.Config = lease.Config{
		Context: ctx, Request: c.Request, Stream: c.Client, Brief: h.brief,
		Post: h.post, Step: h.step, Queue: h.answer, Note: c.Note, Connected: h.connected,
	}

	signals := make(chan os.Signal, 16)
	c.Notify(signals, proc.Relayed()...)
	defer signal.Stop(signals)
	for h.step(hold.Tick{}); !h.done; {
		h.notifyManager()
		select {
		case f := <-h.inbox:
			f()
		case sig := <-signals:
			h.signaled(sig.(syscall.Signal))
		case sig := <-h.processes.jobControl: // the holder stops when the command has
			if sig == syscall.SIGCONT {
				h.step(hold.Resumed{})
			}
		case <-time.After(h.sleep()):
			h.step(hold.Tick{})
		}
	}
	return h.result
}

// sleep returns the time until the next Tick, which also feeds systemd's watchdog.
func (h *holder) sleep() time.Duration {
	d := lease.Sleep(h.machine)
	managed := h.Unit != nil && h.Unit.Manager != nil
	if managed && h.Unit.Manager.Watchdog > 0 {
		return min(d, h.Unit.Manager.Watchdog/4)
	}
	return d
}

// step gives the machine an event, and then those that its effects cause at once.
func (h *holder) step(ev hold.Event) {
	for h.pending = append(h.pending, ev); len(h.pending) > 0; h.pending = h.pending[1:] {
		for _, f := range h.machine.Step(lease.Now(), h.pending[0]) {
			h.carry(f)
		}
	}
}

// answer queues the event that an effect causes at once.
func (h *holder) answer(ev hold.Event) { h.pending = append(h.pending, ev) }

// post has the goroutine of Run call f.
func (h *holder) post(f func()) {
	select {
	case h.inbox <- f:
	case <-h.ctx.Done():
	}
}

func (h *holder) carry(f hold.Effect) {
	switch f := f.(type) {
	case hold.Acquire:
		h.lease.Acquire()
	case hold.Renew:
		h.lease.Renew(f)
	case hold.Release:
		h.lease.Release(f.Reason)
	case hold.FindPreferred:
		h.findPreferred()
	case hold.Unfit:
		if f.Exited { // the work is over, so the wait delays only the release
			h.reportUnfit(f, exitReportLimit)
		} else {
			go h.reportUnfit(f, lease.AnswerWithin)
		}
	case hold.Impatient:
		go h.explainWait(h.lease.Session())
	case hold.Start:
		h.start(f)
	case hold.Terminate:
		if w := h.processes.running[f.Role]; w != nil {
			w.Signal(syscall.SIGTERM)
			w.Signal(syscall.SIGCONT)
		}
	case hold.Kill:
		if w := h.processes.running[f.Role]; w != nil {
			w.Kill()
		}
	case hold.Deadline:
		h.setDeadline(f)
	case hold.Suspend:
		h.suspend()
	case hold.Continue:
		if w := h.processes.running[hold.Command]; w != nil {
			w.Continue()
		}
	case hold.Note:
		h.Note(f)
		if f.Expired {
			go h.noteExpiry()
		}
	case hold.Exit:
		h.result.Exit, h.done = f, true
	default:
		h.carryAddress(f)
	}
}

func (h *holder) carryAddress(f hold.Effect) {
	switch f := f.(type) {
	case hold.CheckLink:
		h.answer(hold.Link{Problem: text(h.eachAddress((*address.Shared).Check))})
	case hold.Probe:
		h.probe()
	case hold.SetAddress:
		h.setAddresses(f.Until)
	case hold.Announce:
		h.warn(h.eachAddress((*address.Shared).Announce))
	case hold.RemoveAddress:
		for _, a := range h.Addresses {
			h.warn(a.Remove())
		}
	default:
		panic(fmt.Sprintf("holdd: no way to carry out %T", f))
	}
}

// eachAddress calls f for the addresses until it fails.
func (h *holder) eachAddress(f func(*address.Shared) error) error {
	for _, a := range h.Addresses {
		if err := f(a); err != nil {
			return err
		}
	}
	return nil
}

func (h *holder) probe() {
	found := make(chan error, len(h.Addresses))
	for _, a := range h.Addresses {
		go func() { found <- a.Probe() }()
	}
	go func() {
		var conflict error
		for range cap(found) {
			if err := <-found; err != nil {
				conflict = err
			}
		}
		h.post(func() { h.step(hold.Probed{Conflict: text(conflict)}) })
	}()
}

func (h *holder) setAddresses(until core.Instant) {
	all := true
	err := h.eachAddress(func(a *address.Shared) error {
		usable, err := a.Set(until.Sub(lease.Now()))
		all = all && usable
		return err
	})
	if errors.As(err, new(address.LinkError)) {
		h.answer(hold.Link{Problem: err.Error()})
	} else {
		h.answer(hold.AddressSet{Usable: all, Problem: text(err)})
	}
}

func (h *holder) warn(err error) {
	if err != nil {
		h.Note(hold.Note{Text: err.Error(), Warn: true})
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
