// Package holdd drives the machine of core/locks/hold on a real computer: it talks to the
// node, runs processes under the watchdog of core/linux/proc, keeps shared addresses, and
// passes signals on.
//
// One goroutine owns the machine. Whatever can block runs in a goroutine of its own
// and hands its result back as an event.
//
// On a terminal the command stays in this process's group, as under flock(1): it
// gets ^C and ^Z from the terminal, and a pager behind a pipe can read keys.
// Elsewhere it has a group of its own.
package holdd
