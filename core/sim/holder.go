package sim

import (
	"fmt"
	"slices"
	"time"

	"hb/core"
	"hb/core/locks/hold"
	"hb/core/node/locks"
)

// holder is one hb lock: the machine of core/locks/hold, with simulated processes, watchdog and
// address. Its computer is that of its host, unless it is remote.
type holder struct {
	all     *lockers
	host    int
	ask     locks.Hold
	options hold.Options
	machine *hold.Machine
	zero    core.Instant // of its own clock
	then    func()       // when it is gone
	session *lockSession // nil: none is open

	running    [hold.Roles]*simProcess
	deadline   hold.Deadline
	hasAddress bool
	tickAt     core.Instant

	troubles
}

// troubles is what has gone wrong for a holder.
type troubles struct {
	gone      bool        // it has exited, or was killed
	frozen    bool        // it is stopped, but its watchdog is not
	cutUntil  moment      // a remote one does not reach its node
	linkUntil moment      // its address's interface has no carrier
	sick      *simProcess // a command that fails its check
}

// simProcess is a process tree.
type simProcess struct{ told, killed bool } // told to stop

func (l *lockers) newHolder(host int, ask locks.Hold, o hold.Options, then func()) *holder {
	k := &holder{all: l, host: host, ask: ask, options: o, machine: hold.New(o), then: then}
	k.zero = core.Instant(1 + l.luck.Int64N(int64(1000*time.Hour)))
	k.step(hold.Tick{})
	return k
}

func (k *holder) drift() clockDrift { return k.all.w.hosts[k.host].drift }

func (k *holder) clock() core.Instant { return k.zero.Add(k.drift().local(k.all.w.now)) }

// until returns how much time passes in the world until the holder's clock shows an instant.
func (k *holder) until(t core.Instant) time.Duration {
	return k.drift().world(t.Sub(k.zero)) - k.all.w.now
}

func (k *holder) fit() bool {
	return k.all.w.now >= k.linkUntil && (k.sick == nil || k.sick != k.running[hold.Command])
}

func (k *holder) step(ev hold.Event) {
	if k.gone || k.frozen {
		return
	}
	for _, f := range k.machine.Step(k.clock(), ev) {
		k.carry(f)
	}
	if next := k.machine.Next(); next != core.Never && next != k.tickAt {
		k.tickAt = next
		k.all.w.after(k.until(next), func() {
			if k.tickAt == next {
				k.step(hold.Tick{})
			}
		})
	}
}

// later gives the machine an event after a time.
func (k *holder) later(d time.Duration, ev hold.Event) { k.all.w.after(d, func() { k.step(ev) }) }

func (k *holder) carry(f hold.Effect) {
	l := k.all
	switch f := f.(type) {
	case hold.Acquire:
		k.acquire()
	case hold.Renew:
		k.renew(f)
	case hold.Release:
		k.release(f)
	case hold.Start:
		k.start(f.Role)
	case hold.Terminate:
		k.terminate(f.Role)
	case hold.Kill:
		k.kill(f.Role)
	case hold.Deadline:
		k.setDeadline(f)
	case hold.CheckLink:
		if l.w.now < k.linkUntil {
			k.later(0, hold.Link{Problem: "no carrier"})
		} else {
			k.later(0, hold.Link{})
		}
	case hold.Probe:
		if l.addressElsewhere(k.host) >= 0 {
			k.later(time.Millisecond, hold.Probed{Conflict: "in use"})
		} else {
			k.later(150*time.Millisecond, hold.Probed{})
		}
	case hold.SetAddress:
		k.hasAddress = true
		l.setAddress(k.host, l.w.now+k.until(f.Until))
		k.later(0, hold.AddressSet{Usable: true})
	case hold.RemoveAddress:
		k.hasAddress, l.addresses[k.host] = false, 0
	case hold.Unfit:
		l.w.ask(l.w.hosts[k.host], locks.Want{Name: serviceLock, Reason: f.Reason, Tries: f.Tries, Exited: f.Exited}, func(*Call) {})
	case hold.Exit:
		k.exit()
	case hold.Note:
		if f.Warn && l.onLoss != nil && k.running[hold.Command] != nil {
			l.onLoss(k, f.Text)
		}
	case hold.Announce:
	default:
		panic(fmt.Sprintf("sim: no way to carry out %T", f))
	}
}

func (k *holder) start(role hold.Role) {
	l, p := k.all, &simProcess{}
	k.running[role] = p
	switch {
	case role == hold.Command && k.running[hold.Standby] != nil:
		l.w.fail("the standby ends before the command starts", "on n%d both run", k.host+1)
	case role == hold.Command:
		l.startsWork(k)
		k.session.worked()
		if !k.options.Service {
			k.ends(role, l.about(3*time.Second), "")
		}
	case role == hold.Check && k.sick == k.running[hold.Command], role == hold.Ready && (l.luck.IntN(4) == 0 || l.behind(k.host)):
		k.ends(role, l.about(50*time.Millisecond), "exit status 1")
	case role == hold.Check || role == hold.Ready:
		if role == hold.Ready {
			l.caughtUp[k.host] = true
		}
		k.ends(role, l.about(50*time.Millisecond), "")
	}
}

// ends lets a process end after a time, unless it has by then.
func (k *holder) ends(role hold.Role, d time.Duration, failure string) {
	p := k.running[role]
	k.all.w.after(d, func() {
		if p == nil || k.running[role] != p {
			return
		}
		if k.running[role] = nil; role == hold.Command {
			k.all.working = slices.DeleteFunc(k.all.working, func(other *holder) bool { return other == k })
			k.session.stopped()
		}
		k.step(hold.Exited{Role: role, Failure: failure})
	})
}

// terminate is SIGTERM, to which a process may take longer to react than a lease lasts.
func (k *holder) terminate(role hold.Role) {
	d := min(k.all.about(300*time.Millisecond), time.Second)
	if role == hold.Command && k.all.luck.IntN(2) == 0 {
		d = time.Duration(k.all.luck.Int64N(int64(15 * time.Second)))
		if k.options.Service {
			d /= 3
		}
	}
	if p := k.running[role]; p != nil {
		p.told = true
	}
	k.ends(role, d, "signal: terminated")
}

// killTime is how long a process may take to die of SIGKILL.
const killTime = 50 * time.Millisecond

func (k *holder) kill(role hold.Role) {
	if p := k.running[role]; p != nil && !p.killed {
		p.killed = true
		k.ends(role, time.Duration(k.all.luck.Int64N(int64(killTime))), "signal: killed")
	}
}

// setDeadline is the watchdog, and the kernel's timer.
func (k *holder) setDeadline(f hold.Deadline) {
	k.deadline = f
	if w := k.all.w; f.Last != 0 && w.now+k.until(f.Last) > k.session.until {
		w.fail("a holder keeps within its lease", "a client of n%d would work until %v, but its lease ends at %v", k.host+1, w.now+k.until(f.Last), k.session.until)
	}
	at := func(when core.Instant, do func()) {
		if when != 0 {
			k.all.w.after(max(0, k.until(when)), func() {
				if k.deadline == f {
					do()
				}
			})
		}
	}
	at(f.Kill, func() { k.kill(hold.Command) })
	at(f.Last, k.crash)
}

// mishap lets something go wrong after a time, and again later.
func (k *holder) mishap(after time.Duration) {
	l := k.all
	l.w.after(after, func() {
		if k.gone || l.closed {
			return
		}
		switch n := l.luck.IntN(4); {
		case n == 0:
			k.crash()
		case n == 1 && k.running[hold.Command] != nil:
			k.frozen = true
			l.w.after(2*core.Lease, k.crash) // by its user, if the kernel has not
		case k.options.Remote:
			k.cut(l.about(8*time.Second), n == 2)
		case !k.options.Service:
			k.stop()
		case n == 2:
			k.unplug(l.about(time.Minute))
		case k.session != nil && l.w.now-k.session.since > 5*time.Second: // its check has passed once
			k.sick = k.running[hold.Command]
		}
		k.mishap(l.about(40 * time.Second))
	})
}

// unplug takes the carrier away for a time. A command that runs must then be told to stop.
func (k *holder) unplug(d time.Duration) {
	w, command := k.all.w, k.running[hold.Command]
	k.linkUntil = max(k.linkUntil, w.now+d)
	w.after(time.Second, func() {
		if command != nil && k.running[hold.Command] == command && !command.told && !command.killed && d > time.Second && !k.frozen && !k.gone {
			w.fail("a holder without a carrier gives up", "on n%d the service runs on after a second", k.host+1)
		}
	})
}

// stop is SIGTERM to hb.
func (k *holder) stop() {
	if k.frozen {
		k.crash()
	}
	k.terminate(hold.Command)
	k.step(hold.Stop{})
}

// crash is SIGKILL to hb. The watchdog kills the command, and only then lets the
// connection close. The address stays until it expires.
func (k *holder) crash() {
	if k.gone {
		return
	}
	k.gone = true
	k.kill(hold.Command)
	k.all.w.after(killTime, func() {
		if s := k.session; s != nil {
			s.close()
			s.report()
		}
		k.then()
	})
}

func (k *holder) exit() {
	if k.gone = true; k.running != [hold.Roles]*simProcess{} || k.hasAddress {
		k.all.w.fail("a holder leaves nothing behind", "on n%d it exits with the processes %v; address: %v", k.host+1, k.running, k.hasAddress)
	}
	if k.session != nil {
		k.session.close() // as the kernel does
	}
	k.then()
}
