package sim

import (
	"testing"
	"time"

	"hb/core"
	"hb/core/consensus/ledger/directory"
	"hb/core/node/tasks"
	"hb/core/wire"
)

// reconnectSlowly gives each of n workers a task, and kills the leader. The workers then reach the
// members one by one, six seconds apart, except for the last, which never does.
func reconnectSlowly(t *testing.T, n int) (p pool, ids []core.TaskID) {
	p = pool{newPool(Options{Seed: 1}, n+1), t}
	t.Cleanup(p.Close)
	p.pass(3 * time.Second)
	workers := p.hosts[poolMembers:][:n] // without the liar
	for _, h := range workers {
		id := p.mintTask()
		p.insist(p.Leader(), tasks.Submit{Task: id, Spec: &wire.Spec{Name: "job", Argv: []string{Work, "90s"}, Pool: honestPool, On: h.name}})
		ids = append(ids, id)
	}
	p.pass(2 * time.Second)
	p.Kill(p.Leader())
	for k, h := range workers {
		p.Lose(h.i, 1)
		if k < n-1 {
			p.after(time.Duration(k+1)*6*time.Second, func() { p.Lose(h.i, 0) })
		}
	}
	return p, ids
}

func TestAFleetThatReconnectsSlowlyKeepsItsTasks(t *testing.T) {
	const n = 9
	p, ids := reconnectSlowly(t, n)
	p.pass(45 * time.Second)
	if got := p.state(poolMembers + n - 2); got != directory.Up {
		t.Errorf("3 s before it arrives, a worker is %s, want up", got)
	}
	p.pass(25 * time.Second)
	if got := p.state(poolMembers + n - 1); got != directory.Down {
		t.Errorf("22 s after the last arrival, the failed worker is %s, want down", got)
	}
	for _, id := range ids[:n-1] {
		p.wantOneAttempt(id)
	}
}

func TestArrivalsDelayTheVerdictOnAWorkerByAtMostTwoMinutes(t *testing.T) {
	const n = 25
	p, _ := reconnectSlowly(t, n)
	p.pass(2*time.Minute + 2*time.Second)
	if got := p.state(poolMembers + n - 1); got != directory.Down {
		t.Errorf("the failed worker is %s, want down", got)
	}
}

func TestWorkersThatMustFindTheNewLeaderTwiceKeepTheirTasks(t *testing.T) {
	p, ids := reconnectSlowly(t, 4)
	p.pass(25 * time.Second)
	for k, h := range p.hosts[poolMembers:][:3] {
		p.Lose(h.i, 1)
		p.after(time.Duration(k+1)*6*time.Second, func() { p.Lose(h.i, 0) })
	}
	p.pass(17 * time.Second)
	if got := p.state(poolMembers + 2); got != directory.Up {
		t.Errorf("a second before it arrives again, a worker is %s, want up", got)
	}
	for _, id := range ids[:3] {
		p.wantOneAttempt(id)
	}
}
